#pragma once

#include <chrono>
#include <cstdint>

#include "common/base/clock.h"
#include "common/base/disk_space.h"

namespace rqlite::snapshot {

// The thresholds and bounds of snapshots. snapshotter.h explains their two steps.
struct SnapshotOptions {
  // Schedule explains these.
  Nanos replay_max{0};                        // 0: none, and the WAL's share does not count either
  std::uint64_t urgent_wal_bytes = 16 << 20;  // unless the WAL's share is larger
  std::uint64_t urgent_log_bytes = 64 << 20;
  std::uint64_t entries_max = 8192;
  std::uint64_t wal_bytes_max = 4 << 20;  // 0: the WAL's size starts no snapshot at all
  std::chrono::nanoseconds interval{std::chrono::seconds(10)};  // between checks of these two
  Nanos entries_count_after{0};
  Nanos wal_counts_after{0};
  Nanos idle_max{0};  // 0: no limit
  Nanos age_max{0};   // likewise

  // WalCompactor explains these.
  std::uint64_t wal_buffer_bytes_max = 0;  // 0: there is no buffer
  std::uint64_t compaction_bytes_min = 4 << 20;
  bool compacts_after_each_round = false;  // for tests

  // At this size of the WAL, reads that block a snapshot or the WAL's restart are ended:
  // otherwise the WAL would grow for as long as they run. On a small disk the size is lower.
  std::uint64_t wal_bytes_for_reads = std::uint64_t{1} << 30;
  // What still blocks snapshots after this time is a read of another process.
  std::chrono::nanoseconds reads_end_within{std::chrono::seconds(5)};
  // Up to this much of the WAL is moved with the writer blocked, without the first step.
  std::uint64_t held_bytes_max = 512 << 10;
  // Up to this many bytes of outcomes, too.
  std::uint64_t held_outcomes_bytes_max = 128 << 10;
  // Writes get no spare bytes (see Pace) once the first step has run this often without gaining
  // on them, or the WAL exceeds its share by this size. At twice that, their pauses have no limit.
  int rounds_max = 4;
  std::uint64_t unpaced_wal_bytes_max = 128 << 20;
  // When the WAL restarts, its file is reduced to this size; see WalShrinker. It is above
  // `urgent_wal_bytes`, because the WAL grows on during a snapshot.
  std::uint64_t wal_bytes_kept = 24 << 20;
  std::uint64_t wal_bytes_freed_at_once = 4 << 20;
  // See WriteBehind. Only a large statement, or a long read, lets the WAL get this far.
  std::uint64_t unsynced_wal_bytes_max = 32 << 20;
  std::uint64_t unsynced_main_bytes_max = 8 << 20;
  // A drain cannot be given up, so it begins only with this much free space, and without reads.
  std::uint64_t drain_free_bytes_min = DiskSpace::margin(DiskSpace::Use::kDrain);
  std::chrono::milliseconds drain_waits_for_reads{2000};
  std::uint64_t past_bytes_max = 256 << 20;  // see Past
};

}  // namespace rqlite::snapshot
