#pragma once

#include <cstdint>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/status.h"
#include "storage/snapshot/checkpointer.h"
#include "storage/snapshot/counters.h"
#include "storage/snapshot/dependencies.h"
#include "storage/snapshot/options.h"

namespace rqlite::snapshot {

// Keeps the WAL off the disk between two snapshots. Most frames are soon replaced by a newer frame
// of the same page. So this turns the sqlite::WalBuffer on, and drops the replaced frames in it now
// and then. What is left is an ordinary WAL: snapshots and recovery know nothing of this.
//
// Reads and writes wait during a compaction. So the buffer is off under a heavy load, and a
// compaction waits until the frames have doubled. It also waits until no read and no view is open.
//
// Other programs cannot see the buffer, so they are kept out of the WAL's index. When one arrives,
// the buffer is flushed, and stays off until that program has gone. If this process dies first,
// the program reads the last snapshot.
//
// Threads: the apply thread, between two rounds, except for let_waiting_programs_in().
class WalCompactor {
 public:
  // All must outlive *this.
  WalCompactor(const SnapshotDependencies& deps, const SnapshotOptions& options,
               SnapshotCounters& counters, Checkpointer& checkpointer)
      : deps_(deps), options_(options), counters_(counters), checkpointer_(checkpointer) {}

  // An apply round has added these bytes to the WAL.
  void note_written(std::uint64_t bytes);
  // When poll() has work that must not wait for its next regular call.
  [[nodiscard]] TimePoint due() const;

  // Call these two only while no snapshot is in progress. Errors are final.
  Status poll() EXCLUDES(mutex_);
  // The snapshot's first sync flushes the buffer, which this makes as short as it can.
  Status before_snapshot() EXCLUDES(mutex_);

  // Call it a few times a second, on a thread that no long write holds up.
  void let_waiting_programs_in() EXCLUDES(mutex_);
  // Flushes the buffer, and lets other programs in, so that the files may be replaced. After an
  // error, nothing has changed.
  Status stop() EXCLUDES(mutex_);

 private:
  [[nodiscard]] sqlite::WalBuffer& buffer() const { return *checkpointer_.files().wal(); }
  [[nodiscard]] std::uint32_t buffered_frames() const;
  [[nodiscard]] bool is_load_heavy() const;
  [[nodiscard]] bool has_grown_enough() const;

  void begin() EXCLUDES(mutex_);
  Status compact() EXCLUDES(mutex_);
  void turn_off(WalBufferState why);
  Status flush_and_let_others_in() REQUIRES(mutex_);

  const SnapshotDependencies& deps_;
  const SnapshotOptions& options_;
  SnapshotCounters& counters_;
  Checkpointer& checkpointer_;

  std::uint32_t frames_in_file_ = 0;
  // What the last compaction has left in the buffer.
  std::uint64_t kept_bytes_ = 0;
  // The time by which the highest light load would have written all that was written or moved.
  TimePoint written_by_;
  // Of the next attempt to begin or to compact, after one that has failed.
  TimePoint not_before_;

  // Held during a compaction, which no other program may see half done.
  Mutex mutex_;
  // It holds while the buffer is on, and afterwards until a program arrives.
  bool keeps_others_out_ GUARDED_BY(mutex_) = false;
};

}  // namespace rqlite::snapshot
