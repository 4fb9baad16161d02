#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "storage/command/command.h"
#include "storage/execution/writer.h"
#include "storage/replica/apply/scattered_load.h"
#include "storage/replica/propose/resources.h"
#include "storage/snapshot/snapshotter.h"

namespace rqlite::replica {

// Fits the WAL, the writer's cache and the batches in flight to this node's free space and load.
//
// On a nearly full disk it keeps the WAL small. The cache keeps its memory only while the writer is
// busy. No result of a write depends on it, so members may decide differently.
//
// Threads: that of the Machine, unless a method says otherwise.
class SpacePolicy {
 public:
  // The sizes at the end of an apply round.
  struct Extent {
    std::int64_t growth = 0;  // see execution::SessionState
    std::uint64_t wal_bytes = 0;
    std::uint64_t database_bytes = 0;  // may be 0 if the main file has all of it
    std::uint64_t free_page_bytes = 0;
  };

  // The references must outlive *this. Machine::Options explains `measure` and `small_wal_bytes`.
  SpacePolicy(execution::Writer& writer, snapshot::Snapshotter& snapshotter,
              std::function<Resources()> measure, std::uint64_t small_wal_bytes)
      : writer_(writer),
        snapshotter_(snapshotter),
        measure_(std::move(measure)),
        small_wal_bytes_(small_wal_bytes) {}

  // Measures the resources, if that is due. Call it between two apply rounds.
  void look();
  // With more space, each budget has a reserve for all pages of the database.
  [[nodiscard]] bool is_short() const { return resources_.is_short_of_space(); }
  // The size from which the WAL is emptied before an entry with this header, and before any work.
  [[nodiscard]] std::uint64_t wal_bytes_max(const command::Header& entry) const;
  [[nodiscard]] std::uint64_t wal_bytes_max() const;
  // Checkpoints a WAL that is larger than that. Each entry fits alone, but the WAL frames of
  // several could still fill the disk. Call it after look().
  Status make_space(std::uint64_t wal_bytes, const snapshot::AppliedState& applied);

  // Resources::is_disk_full(), as look() has last found it. From any thread.
  [[nodiscard]] bool is_disk_full() const { return is_disk_full_; }
  // Likewise, the free space once the WAL is empty, without free pages, which the WAL cannot use.
  [[nodiscard]] std::uint64_t free_bytes() const { return free_bytes_; }

  void note_round(std::size_t entry_bytes, std::uint64_t wal_bytes, Nanos took) {
    load_.note_round(entry_bytes, wal_bytes, writer_.clock().now());
    unmeasured_bytes_ += wal_bytes;
    busy_time_ += took;
  }
  // Adapts the sizes to the load, and passes them to the writer and the snapshotter.
  void rescale();
  // That of the Resources under a ScatteredLoad, and otherwise 0. From any thread.
  [[nodiscard]] std::size_t in_flight_bytes_max() const { return in_flight_bytes_max_; }

  void note_extent(std::int64_t growth) EXCLUDES(mutex_);
  // What note_extent() has last found. From any thread.
  [[nodiscard]] Extent extent() EXCLUDES(mutex_);

 private:
  void measure(TimePoint now);
  void release_idle_cache(TimePoint now);

  execution::Writer& writer_;
  snapshot::Snapshotter& snapshotter_;
  const std::function<Resources()> measure_;
  const std::uint64_t small_wal_bytes_;

  Resources resources_;
  TimePoint measure_at_;
  std::atomic<bool> is_disk_full_{false};
  std::atomic<std::uint64_t> free_bytes_{UINT64_MAX};
  TimePoint warn_at_;                   // of short space
  std::uint64_t unmeasured_bytes_ = 0;  // written to the WAL since `resources_` was measured
  ScatteredLoad load_;
  std::atomic<std::size_t> in_flight_bytes_max_{0};
  TimePoint period_ends_;
  Nanos busy_time_{0};  // of the apply rounds in this period
  Nanos busy_time_since_release_{0};

  Mutex mutex_;
  Extent extent_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::replica
