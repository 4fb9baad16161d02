#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "common/base/clock.h"
#include "storage/snapshot/options.h"

namespace rqlite::snapshot {

// Decides when the next snapshot begins.
//
// Each snapshot writes all pages that have changed, so fewer snapshots write fewer bytes. At every
// load, one begins when:
//
//   - somebody requests it
//   - a restart would replay for `replay_max`, or read `urgent_log_bytes` of the log
//   - the WAL has outgrown its share of memory and disk
//   - transactions have copied as many bytes of the WAL's index as the WAL has. Each copies all of
//     it, so a large WAL would halve their rate
//   - a checkpoint would shorten the main file by `wal_bytes_max`, as after a VACUUM. This is
//     checked once in each `interval`
//   - there are `entries_max` entries or `wal_bytes_max` of WAL, and the first entry is some
//     minutes old. These are the thresholds of the flags, and are checked once in each `interval`.
//     If the operator has set one, its age is 0
//   - the WAL has changes, and the last one is `idle_max` old, or the first entry `age_max`. Until
//     then, a copy of the files lacks them. This is checked once in each `interval`, too
//
// Has no thread, lock or clock: the caller passes the time. Not thread-safe.
class Schedule {
 public:
  // What has come since the last snapshot.
  struct Backlog {
    std::uint64_t entries = 0;
    std::uint64_t wal_bytes = 0;
    std::uint64_t surplus_bytes = 0;  // of the main file, beyond the database's end
    bool is_requested = false;        // a client, reader or the applier waits for a snapshot
  };

  // `options` must outlive *this.
  Schedule(const SnapshotOptions& options, TimePoint now)
      : options_(options),
        next_check_(later(now, options.interval)),
        due_(next_check_),
        first_applied_at_(now) {}

  [[nodiscard]] bool wants_snapshot(TimePoint now, const Backlog& backlog) const;
  // Whether a wanted snapshot is due only to the WAL's size.
  [[nodiscard]] bool is_for_wal(TimePoint now, const Backlog& backlog) const;

  // When to ask again if nothing is applied.
  [[nodiscard]] TimePoint due() const { return due_; }
  void wake_by(TimePoint time) { due_ = std::min(due_, time); }
  // Call it after wants_snapshot(). Returns whether a new interval has begun.
  bool advance(TimePoint now);
  // After a failed attempt: no snapshot is wanted before `time`, not even a requested one.
  void retry_at(TimePoint time) { next_check_ = due_ = not_before_ = time; }

  void note_applied(TimePoint now, std::size_t bytes, Nanos replay_takes) {
    if (!std::exchange(has_applied_, true)) first_applied_at_ = now;
    log_bytes_ += bytes;
    replay_takes_ += replay_takes;
  }
  void note_written(TimePoint now) { written_at_ = now; }
  void note_view(std::size_t index_bytes) { view_bytes_ += index_bytes; }
  [[nodiscard]] std::uint64_t log_bytes() const { return log_bytes_; }
  void note_begun() { log_bytes_ = 0; }
  void note_taken(TimePoint now) {
    replay_takes_ = {};
    view_bytes_ = 0;
    first_applied_at_ = now;
    has_applied_ = false;
  }
  void note_new_files() {
    log_bytes_ = 0;
    replay_takes_ = {};
  }

  // See Snapshotter::set_wal_share().
  void set_wal_share(std::uint64_t bytes) { wal_share_ = bytes; }
  // 0 unless it counts, and exceeds `urgent_wal_bytes`.
  [[nodiscard]] std::uint64_t wal_share() const;

 private:
  [[nodiscard]] bool wants_for_log(TimePoint now, const Backlog& backlog) const;
  [[nodiscard]] bool wants_for_wal(TimePoint now, const Backlog& backlog) const;
  [[nodiscard]] bool wants_for_age(TimePoint now, const Backlog& backlog) const;

  const SnapshotOptions& options_;
  TimePoint next_check_;
  TimePoint due_;
  TimePoint not_before_;
  std::uint64_t log_bytes_ = 0;   // applied since the last snapshot began
  Nanos replay_takes_{0};         // the time for the entries since the last one was taken
  std::uint64_t view_bytes_ = 0;  // copied since then
  std::uint64_t wal_share_ = 0;
  // Of the rounds since the last snapshot. Until the first one, the time of that snapshot.
  bool has_applied_ = false;
  TimePoint first_applied_at_;
  TimePoint written_at_;  // to the WAL, for the last time
};

}  // namespace rqlite::snapshot
