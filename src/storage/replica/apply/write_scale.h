#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "common/base/clock.h"

namespace rqlite::replica {

// Sizes the queue's batches and the WAL for a heavy load of scattered writes.
//
// A row with a random key changes a page of its own in each index. A commit writes that page to the
// WAL, and a snapshot to the main file, so both get cheaper with every row that shares the page.
// Appended rows share their pages anyway, and a single large statement has only one commit: neither
// makes the sizes grow. No result depends on them.
//
// Has no thread, lock or clock: the caller passes the time. Not thread-safe.
class WriteScale {
 public:
  // Each counts only where it exceeds the usual size.
  struct Sizes {
    std::size_t batch_bytes = 0;  // of one entry
    std::uint64_t wal_bytes = 0;  // that start a snapshot

    friend bool operator==(const Sizes&, const Sizes&) = default;
  };
  struct Batch {
    std::size_t entry_bytes = 0;
    std::uint64_t wal_bytes = 0;
    Nanos took{0};
  };

  static constexpr std::chrono::milliseconds kPeriod{200};
  // A larger batch would delay other writes for too long.
  static constexpr std::chrono::milliseconds kBatchTakesAtMost{500};

  // `headroom` returns the lesser of the node's memory and its free disk space; null: no growth.
  explicit WriteScale(std::function<std::uint64_t()> headroom) : headroom_(std::move(headroom)) {}

  void note(const Batch& batch);
  // Adapts the sizes once in each period. They are zero a few seconds after the load.
  void update(TimePoint now);
  [[nodiscard]] const Sizes& sizes() const { return sizes_; }

 private:
  const std::function<std::uint64_t()> headroom_;
  Sizes sizes_;
  // Scattered bytes are those that a batch writes to the WAL beyond what appended rows would need.
  // All of these fade with time.
  double scattered_bytes_ = 0;
  double scattered_bytes_max_ = 0;  // of one batch
  double entry_bytes_ = 0;
  double seconds_ = 0;  // that applying them took
  TimePoint period_began_;
};

}  // namespace rqlite::replica
