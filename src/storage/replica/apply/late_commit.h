#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "common/base/clock.h"
#include "storage/sqlite/connection.h"

namespace rqlite::replica {

// Decides how long an apply round of queued batches waits for more, unless a client needs it.
//
// The log is the durable record, and a commit only makes rows visible. A row with a random key
// changes a page of its own in each index, and each commit writes that page again. So rows get
// cheaper with every other row that shares their commit: four times, from 128 rows to 20,000.
// Appended rows and light loads change few pages, and commit at once.
//
// Readers pay for that, so a round ends when it has left the writer idle for `idle_max` in all. It
// lasts for a second only under a load that saturates the writer. No result depends on it.
struct LateCommit {
  int pages_min = 64;
  Nanos for_each_page = std::chrono::microseconds(100);
  Nanos at_most = std::chrono::seconds(1);
  Nanos idle_max = std::chrono::milliseconds(100);  // two timeouts of a default queue
  // About a thousand errors. The queue must hear of failures long before the replicated state
  // forgets them (dedup::QueueSessions).
  std::uint64_t result_bytes_max = 64 << 10;

  struct Round {
    TimePoint began;
    TimePoint idle_since;
    Nanos idled{0};  // before that
    sqlite::Connection::DirtyPages pages;
    std::uint64_t result_bytes = 0;  // of errors and returned rows
    bool has_memory = true;          // for another batch
  };

  // When the round must commit. Pure.
  [[nodiscard]] TimePoint due(const Round& round) const {
    // A full cache would write pages early, and the commit would write most of them again.
    const bool is_cache_full = round.pages.count > round.pages.count_max / 4 * 3;
    if (round.pages.count < pages_min || is_cache_full || round.result_bytes > result_bytes_max ||
        !round.has_memory) {
      return TimePoint::min();
    }
    return std::min(round.began + std::min(round.pages.count * for_each_page, at_most),
                    round.idle_since + (idle_max - round.idled));
  }
};

}  // namespace rqlite::replica
