#pragma once

#include <atomic>
#include <cstdint>

namespace rqlite::snapshot {

// Whether the end of the WAL is in memory, or why not; see WalCompactor.
enum class WalBufferState : std::uint8_t {
  kOn,
  kIdle,  // nothing was written since the last snapshot
  kSnapshot,
  kHeavyLoad,
  kOtherProgram,
  kNoMemory,
  kNoDiskSpace,
};

// What snapshots report for status and metrics. Any thread may read it.
struct SnapshotCounters {
  std::atomic<std::uint64_t> taken{0};
  std::atomic<std::uint64_t> blocked{0};  // attempts blocked by readers or a full disk
  // Snapshots that found that readers had kept the WAL from restarting after the one before.
  std::atomic<std::uint64_t> missed_restarts{0};
  std::atomic<std::int64_t> longest_hold_ns{0};
  std::atomic<std::uint64_t> full_disks{0};       // attempts that found no space
  std::atomic<std::uint64_t> taken_for_wal{0};    // taken only because of the WAL's size
  std::atomic<std::uint64_t> blocked_for_wal{0};  // the same for blocked attempts
  std::atomic<std::uint64_t> copies{0};           // of the main file, for long reads
  std::atomic<std::uint64_t> exchanged{0};        // times that another database replaced this one
  std::atomic<std::uint64_t> moved{0};            // times that this one moved to new files
  std::atomic<std::uint64_t> drained{0};          // times that a WalDrain replaced the checkpoint
  std::atomic<WalBufferState> wal_buffer{WalBufferState::kIdle};
  std::atomic<std::uint64_t> compactions{0};  // of the frames in that buffer
  std::atomic<std::uint64_t> checkpoints{0};
  std::atomic<std::uint64_t> partial_checkpoints{0};  // stopped early by readers
  std::atomic<std::uint64_t> failed_checkpoints{0};   // failed with an error
  std::atomic<std::uint64_t> moved_frames{0};         // WAL frames copied by all checkpoints
  // Of the last snapshot: bytes moved, total time, time with the writer blocked, time in syncs of
  // both files, and time of its checkpoint.
  std::atomic<std::uint64_t> last_bytes{0};
  std::atomic<std::int64_t> last_took_ns{0};
  std::atomic<std::int64_t> last_hold_ns{0};
  std::atomic<std::int64_t> last_sync_ns{0};
  std::atomic<std::int64_t> last_checkpoint_ns{0};
};

}  // namespace rqlite::snapshot
