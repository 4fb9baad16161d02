#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "storage/command/command.h"
#include "storage/snapshot/background_job.h"
#include "storage/snapshot/checkpointer.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/dependencies.h"
#include "storage/snapshot/merged_copy.h"
#include "storage/snapshot/options.h"
#include "storage/snapshot/record_keeper.h"

namespace rqlite::snapshot {

// Prepares new files for a database whose WAL cannot restart because of readers.
//
// Even after a complete snapshot, the WAL restarts only if it has no reader at the next write.
// Reads that overlap can prevent that for ever. Those of this node must end or wait when the WAL
// gets too large. Those of other processes cannot be made to, so the database moves to a
// MergedCopy, and these processes keep the old files.
//
// Threads: the apply thread. The copier fills the copy, while writes continue.
class Relocation {
 public:
  // All must outlive *this.
  Relocation(const SnapshotDependencies& deps, const DatabaseFiles& paths,
             const SnapshotOptions& options, const Checkpointer& checkpointer)
      : deps_(deps), paths_(paths), options_(options), checkpointer_(checkpointer) {}

  // Readers have blocked a snapshot, or the WAL's restart. If the WAL is too large, this ends the
  // reads of this process. If that does not help, a relocation becomes due.
  void note_blocked();
  void note_unblocked();
  // Whether that has happened at the WAL's present size, and no snapshot has succeeded since.
  [[nodiscard]] bool has_ended_reads() const {
    return over_limit_since_ && checkpointer_.is_wal_over_limit();
  }
  void note_new_files() { over_limit_since_.reset(); }
  // Whether a relocation replaces the snapshot that is about to begin. Says so only once.
  [[nodiscard]] bool take_due();

  // Starts the copy as `job`. Precondition: the guard reads the WAL, until after finish().
  void begin(BackgroundJob& job);
  // After `job` has succeeded, starts it again for the writes since. False: it is time to finish().
  [[nodiscard]] bool catch_up(BackgroundJob& job);
  // With the writer blocked, adds the rest and prepares `record`. Returns the durable copy.
  Result<command::Replacement> finish(RecordKeeper& records, const AppliedState& applied,
                                      SnapshotRecord& record);
  // The copy has become the main file.
  void release_copy() { copy_.reset(); }

  // Makes a running job fail soon.
  void cancel();
  // Deletes the copy, if there is one. Precondition: its job has ended.
  void drop_copy();
  // Logs `why`, drops the copy, and puts the next relocation off.
  void give_up(const Status& why);

 private:
  [[nodiscard]] std::uint64_t wal_frames() const {
    return deps_.writer.connection().wal_position().frames;
  }
  [[nodiscard]] const OpenFiles& files() const { return checkpointer_.files(); }

  const SnapshotDependencies& deps_;
  const DatabaseFiles& paths_;
  const SnapshotOptions& options_;
  const Checkpointer& checkpointer_;

  std::optional<TimePoint> over_limit_since_;  // the WAL, because of readers
  bool is_due_ = false;
  TimePoint not_before_;

  std::shared_ptr<MergedCopy> copy_;  // used by the copier while it has a job
  std::uint64_t number_ = 0;          // of the copy, among the files set aside
  int rounds_ = 0;                    // of catching up
};

}  // namespace rqlite::snapshot
