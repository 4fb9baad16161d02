#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "common/base/clock.h"
#include "storage/sqlite/connection.h"

namespace rqlite::replica {

// The limits of how long an apply round of queued batches waits for more, unless a client needs it.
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
};

// Follows one apply round after the other, and says whether the present one may wait for further
// batches, and how long. Has no clock: the caller passes the time. Not thread-safe.
class LateRound {
 public:
  // Unless it is late, a round ends with the entry that takes it to this size. Its results are all
  // in memory at once, and may be many times larger.
  static constexpr std::size_t kEndsAtBytes = 1 << 20;

  explicit LateRound(const LateCommit& limits = {}) : limits_(limits) {}

  // Begins the next round. `has_successor`: a second entry is here already. `last_took` is the time
  // that the round before has worked.
  void begin(bool has_successor, Nanos last_took, TimePoint now) {
    // A lone batch would wait for a successor that does not come.
    may_wait_ = has_successor || now - idle_since_ <= last_took + limits_.idle_max;
    began_ = now;
    idled_ = {};
    bytes_ = 0;
    has_waited_ = false;
  }

  // Whether the round, which has an entry already, may take one of this kind. If another write
  // could not share the transaction after all, a late round would run twice.
  [[nodiscard]] bool takes(bool is_batch) const {
    return is_batch || (!has_waited_ && !is_large());
  }
  // Call before an entry of this size runs.
  void note_entry(bool is_batch, std::size_t bytes) {
    may_wait_ &= is_batch;
    bytes_ += bytes;
  }
  // Call when a batch has run.
  void note_batch_end(TimePoint now) { idle_since_ = now; }
  // Call if a client waits for an entry of the round.
  void note_awaited() { may_wait_ = false; }

  // Call when the round begins to wait, and when further entries have arrived.
  void pause() { has_waited_ = true; }
  void resume(TimePoint now) { idled_ += now - std::exchange(idle_since_, now); }

  // Whether it has only batches, for which no client waits.
  [[nodiscard]] bool may_wait() const { return may_wait_; }
  // The size of its entries.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool is_large() const { return bytes_ >= kEndsAtBytes; }

  // What the round holds until it commits.
  struct Dirty {
    sqlite::Connection::DirtyPages pages;
    std::uint64_t result_bytes = 0;  // of errors and returned rows
    bool has_memory = true;          // Whether there is enough for another batch.
  };
  // When the round must commit.
  [[nodiscard]] TimePoint due(const Dirty& dirty) const {
    const auto [count, count_max] = dirty.pages;
    // A full cache would write pages early, and the commit would write most of them again.
    const bool is_cache_full = count > count_max / 4 * 3;
    if (!may_wait_ || count < limits_.pages_min || is_cache_full ||
        dirty.result_bytes > limits_.result_bytes_max || !dirty.has_memory) {
      return TimePoint::min();
    }
    return std::min(began_ + std::min(count * limits_.for_each_page, limits_.at_most),
                    idle_since_ + (limits_.idle_max - idled_));
  }

 private:
  LateCommit limits_;
  TimePoint began_;
  // When the writer last had work of a queue. It may lie in an earlier round.
  TimePoint idle_since_;
  // How long this round had left the writer idle before that.
  Nanos idled_{0};
  std::size_t bytes_ = 0;
  bool may_wait_ = false;
  bool has_waited_ = false;
};

}  // namespace rqlite::replica
