#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "common/base/clock.h"
#include "storage/snapshot/options.h"

namespace rqlite::snapshot {

// Decides when the next snapshot begins.
//
// The usual thresholds are checked once in each interval. A request, or a backlog that a restart
// would take long to replay, does not wait for that.
//
// Has no thread, lock or clock: the caller passes the time. Not thread-safe.
class Schedule {
 public:
  // What has come since the last snapshot.
  struct Backlog {
    std::uint64_t entries = 0;
    std::uint64_t wal_bytes = 0;
    bool is_requested = false;  // somebody waits for a snapshot
  };

  // `options` must outlive *this.
  Schedule(const SnapshotOptions& options, TimePoint now)
      : options_(options), next_check_(later(now, options.interval)), due_(next_check_) {}

  [[nodiscard]] bool wants_snapshot(TimePoint now, const Backlog& backlog) const;
  // Whether a wanted snapshot is due only to the WAL's size.
  [[nodiscard]] bool is_for_wal(const Backlog& backlog) const;

  // When to ask again if nothing is applied.
  [[nodiscard]] TimePoint due() const { return due_; }
  void wake_by(TimePoint time) { due_ = std::min(due_, time); }
  // Call it after wants_snapshot(). Returns whether a new interval has begun.
  bool advance(TimePoint now);
  // After a failed attempt: no snapshot is wanted before `time`, not even a requested one.
  void retry_at(TimePoint time) { next_check_ = due_ = not_before_ = time; }

  void note_applied(std::size_t bytes, Nanos took) {
    log_bytes_ += bytes;
    replay_takes_ += took;
  }
  [[nodiscard]] std::uint64_t log_bytes() const { return log_bytes_; }
  void note_begun() {
    log_bytes_ = 0;
    replay_takes_ = {};
  }
  void note_new_files() { log_bytes_ = 0; }

  // See Snapshotter::let_wal_grow().
  void let_wal_grow(std::uint64_t bytes) { grown_wal_bytes_ = bytes; }
  // The size that the WAL may grow to; 0 unless that exceeds the usual size.
  [[nodiscard]] std::uint64_t grown_wal_bytes() const;

 private:
  [[nodiscard]] std::uint64_t urgent_wal_bytes() const;

  const SnapshotOptions& options_;
  TimePoint next_check_;
  TimePoint due_;
  TimePoint not_before_;
  std::uint64_t log_bytes_ = 0;  // applied since the last snapshot began
  Nanos replay_takes_{0};        // the time that applying them took
  std::uint64_t grown_wal_bytes_ = 0;
};

}  // namespace rqlite::snapshot
