#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "storage/command/command.h"
#include "storage/raft/types.h"
#include "storage/snapshot/background_job.h"
#include "storage/snapshot/checkpointer.h"
#include "storage/snapshot/counters.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/dependencies.h"
#include "storage/snapshot/frozen_main.h"
#include "storage/snapshot/observer.h"
#include "storage/snapshot/options.h"
#include "storage/snapshot/pace.h"
#include "storage/snapshot/past.h"
#include "storage/snapshot/record_keeper.h"
#include "storage/snapshot/relocation.h"
#include "storage/snapshot/schedule.h"
#include "storage/snapshot/snapshot_record.h"
#include "storage/snapshot/wal_compactor.h"

namespace rqlite::snapshot {

// Takes each snapshot through its phases, in an order that survives a crash at any point.
//
// A snapshot brings SQLite's main file durably to the state of an applied entry N, so that the log
// up to N can be deleted. The main file is the snapshot; there is no other copy. Schedule says when
// one begins, Checkpointer moves its pages, and RecordKeeper writes its record.
//
// Between snapshots all changes are in SQLite's WAL, which is not synced and is discarded when the
// node restarts. WalCompactor keeps most of it off the disk.
//
// A snapshot takes two steps. The first moves nearly everything and does not block
// the writer. The second moves the small rest and makes the main file the database at one index:
//
//   phase            state                                                     ends with
//   kIdle            the record is complete at S, and the main file is at S    begin()
//   kSavingOutcomes  as kIdle; the helper writes many unsaved outcomes of      begin()
//                    requests to the journal
//   kSyncingWal      a guard transaction reads the WAL at N, so the WAL        copy(), which the
//                    cannot restart, and no checkpoint can pass N. The helper  intent now permits
//                    syncs the WAL up to N, then writes the intent for N.
//                    Writes continue
//   kCopying         the helper copies the pages of N into the main file and   finish(), or
//                    syncs it. Pages that changed again are left out: SQLite   begin() if many
//                    copies only the newest version. Writes continue           writes came since
//
// From the first step until the record is complete again, the guard reads the WAL, so the WAL
// cannot restart: while the record is an intent, recovery needs the frames that the intent counts.
// This also holds after an attempt that failed after its checkpoint.
//
// finish() blocks the writer. It moves the rest in the same way and writes the complete record at
// the index M reached by then. The WAL, which has nothing left to move, restarts with the next
// write.
//
// If a client's read transaction keeps an old view, the checkpoint stops early. The intent then
// stays valid, because a WAL with frames that are not copied cannot restart. The snapshot is
// retried later. If that has let the WAL get too large, long reads are ended, and the second step
// waits for the short ones, while new ones wait for it.
//
// If other processes keep the WAL from restarting, a Relocation takes the place of a snapshot:
//
//   kRelocating      as kIdle; the copier merges the main file and the WAL     finish_relocation(),
//                    into one new file. Writes continue. No checkpoint runs    which blocks writes
//
// Backups and other members read the main file between two snapshots (MainFileReaders).
//
// Threads: the apply thread, except for request(), freeze() and those that say so. Failure: the
// first error other than a full disk or readers in the way is final.
class Snapshotter {
 public:
  // The outcome of a requested snapshot: ok, kUnavailable (because of readers), kDiskFull, or
  // `nothing_new`.
  struct Outcome {
    Status status;
    bool nothing_new = false;
  };
  using Callback = std::function<void(const Outcome&)>;

  // `paths` and `vfs` must outlive *this. The writer has opened the database with `vfs`.
  static Result<std::unique_ptr<Snapshotter>> open(SnapshotDependencies deps,
                                                   const DatabaseFiles& paths,
                                                   SnapshotOptions options,
                                                   const SnapshotRecord& last, sqlite::WalVfs& vfs);
  ~Snapshotter();

  // What an apply round has added.
  struct Round {
    std::size_t log_bytes = 0;
    std::uint64_t wal_bytes = 0;
    Nanos replay_takes{0};
  };
  // Call both between two apply rounds: the first counts the round, the second does what is due.
  void note_applied(const Round& round);
  Status poll(const AppliedState& applied);
  // When to call poll() again if nothing is applied. While the helper works there is no such time:
  // the helper wakes the apply thread when it is done.
  [[nodiscard]] TimePoint due() const { return is_idle() ? schedule_.due() : TimePoint::max(); }
  // The caller should apply no entry before this time; see Pace. It changes with each poll().
  [[nodiscard]] TimePoint writes_resume_at() const { return writes_resume_at_; }

  // The WAL may have this size before it starts a snapshot. `is_rewritten`: each commit changes
  // most of its pages again, so that the first step would only write them twice. Both hold until
  // the next call.
  void set_wal_share(std::uint64_t bytes, bool is_rewritten) {
    schedule_.set_wal_share(bytes);
    is_wal_rewritten_ = is_rewritten;
  }
  // See SnapshotOptions. The lower of the two sizes counts.
  void set_wal_bytes_for_reads(std::uint64_t bytes) {
    checkpointer_.set_wal_bytes_for_reads(bytes);
  }
  [[nodiscard]] std::uint64_t wal_bytes_for_reads() const {
    return checkpointer_.wal_bytes_for_reads();
  }
  // See WalCompactor. From any thread.
  void let_waiting_programs_in() { compactor_.let_waiting_programs_in(); }
  [[nodiscard]] std::uint64_t wal_bytes_now() const { return checkpointer_.wal_bytes_now(); }

  // Requests a snapshot of everything applied so far. `done` is called on the apply thread.
  void request(Callback done) EXCLUDES(mutex_);

  // Cuts the WAL's file to nothing, so that it keeps no old version of a page. Call it from the
  // callback of a successful request(). kUnavailable: a read is in the way.
  Status empty_wal() { return is_idle() ? checkpointer_.empty_wal() : readers_in_the_way(); }

  // Requests the main file for reading, with everything applied so far, which takes a snapshot.
  // There is one reader at a time. The request waits up to `timeout` for that reader, and for
  // readers that block the snapshot, then fails with kUnavailable. `done` is called on the apply
  // thread.
  void freeze(Nanos timeout, MainFileReader reader, FreezeCallback done) {
    readers_.request(timeout, reader, std::move(done));
  }

  // Takes a snapshot of exactly `applied` now, while writes wait. kUnavailable and kDiskFull: may
  // be retried. Any other error is final.
  Status take_now(const AppliedState& applied);
  // If the WAL or the entries since the last snapshot exceed their limit, takes a snapshot now,
  // while writes wait, so that their space is used again. Does nothing if that is not possible at
  // the moment. Errors are final.
  Status keep_within(std::uint64_t wal_bytes, std::uint64_t log_bytes, const AppliedState& applied);

  // Replaces the database with the file that was set aside, which is at once a snapshot. `applied`
  // is the state including the entry that asks for this. Readers keep their views of the old
  // database. kDiskFull: nothing has changed, may be retried. Any other error is final.
  Status replace_database(const AppliedState& applied, const command::Replacement& replacement);

  // Installs another member's snapshot: replaces the database and the outcomes of requests. Readers
  // keep their views of the old database. Any error is final: the state in memory may then be a mix
  // of old and new, which only a restart resolves.
  Status install(const ReceivedSnapshot& received);

  // A view of the database, which has all entries up to `index`. It is lost when the database moves
  // to other files. Call it between two apply rounds.
  Result<std::unique_ptr<View>> take_view(raft::Index index);
  // The memory that all views take. From any thread.
  [[nodiscard]] std::uint64_t past_bytes() const { return checkpointer_.past_bytes(); }

  [[nodiscard]] const SnapshotRecord& last() const { return records_.last(); }
  [[nodiscard]] Observer* observer() const { return deps_.observer; }
  // No snapshot is in progress.
  [[nodiscard]] bool is_idle() const { return phase_ == Phase::kIdle; }

  // For status, from any thread.
  [[nodiscard]] const SnapshotCounters& counters() const { return counters_; }

 private:
  enum class Phase { kIdle, kSavingOutcomes, kSyncingWal, kCopying, kRelocating };

  // The snapshot in progress.
  struct Attempt {
    TimePoint began = {};
    Nanos sync_time_before{0};
    bool is_for_wal = false;         // it is taken only because of the WAL's size
    int rounds = 0;                  // runs of the first step without gain
    std::uint64_t round_bytes = 0;   // what the last run had to move
    std::uint64_t copied_bytes = 0;  // of the WAL, already in the main file
    Pace pace = {};
  };

  Snapshotter(SnapshotDependencies deps, const DatabaseFiles& paths, SnapshotOptions options,
              SnapshotRecord last, sqlite::WalVfs& vfs);

  // Between snapshots.
  Status poll_idle(const AppliedState& applied);
  void take_requests() EXCLUDES(mutex_);
  void answer(const Outcome& outcome);
  [[nodiscard]] Schedule::Backlog backlog(const AppliedState& applied) const;
  [[nodiscard]] bool is_wanted(const AppliedState& applied) const;
  // Closes and frees what is no longer used, and moves slow readers off the main file.
  void tidy_up(const AppliedState& applied);

  // Enters the next phase if the job of this one has ended.
  Status poll_job(const AppliedState& applied);
  Status begin(const AppliedState& applied);
  void copy();
  Status finish(const AppliedState& applied);
  // Whether the second step must first let the running reads end, while new ones wait.
  [[nodiscard]] bool must_await_reads() const;
  Status move_all_between_reads(const AppliedState& applied);
  // A snapshot is complete, for which the writer was blocked since `start`.
  void note_taken(TimePoint start);
  // Writer blocked: syncs the current WAL, copies it into the main file and syncs that.
  Status move_all(const AppliedState& applied);
  // Ends this attempt; the next comes later. Returns `why` unless it is a temporary error.
  Status give_up(const Status& why);
  // Ends the snapshot in progress, which is no longer of use. Waits for its job.
  void abandon();

  // Sets writes_resume_at_.
  void pace_writes();
  // Whether bounding the WAL matters more than short pauses.
  [[nodiscard]] bool is_wal_too_large() const;
  // Records that writes were blocked for `time`.
  void held_for(Nanos time);

  // snapshotter_new_files.cc has the snapshots that put another file in the main file's place.
  Status begin_relocation();
  Status finish_relocation(const AppliedState& applied);
  Status give_up_relocation(const Status& why);
  // Checks that the file set aside is there and complete.
  Status check_set_aside(const command::Replacement& file);
  // Replaces the main file with the file set aside, whose content `record` describes. kDiskFull:
  // nothing has changed.
  Status exchange(SnapshotRecord record, const command::Replacement& file, Lineage lineage);
  // Makes `record`, of new files, the last snapshot.
  Status adopt(SnapshotRecord record, bool replaced);

  // Constant after construction.
  const SnapshotDependencies deps_;
  const DatabaseFiles& paths_;
  const SnapshotOptions options_;

  SnapshotCounters counters_;

  // Used on the apply thread, and by job_ as each class describes.
  MainFileReaders readers_;
  Checkpointer checkpointer_;  // after readers_, so that connections close before the files do
  RecordKeeper records_;
  Schedule schedule_{options_, deps_.clock.now()};
  Relocation relocation_{deps_, paths_, options_, checkpointer_};
  WalCompactor compactor_{deps_, options_, counters_, checkpointer_};
  BackgroundJob job_{deps_.wake};
  SnapshotRecord intent_;  // of the snapshot in progress

  // Used only on the apply thread.
  Phase phase_ = Phase::kIdle;
  Attempt attempt_;
  bool disk_full_ = false;  // at the last attempt
  bool is_wal_rewritten_ = false;
  bool empties_wal_ = false;    // within keep_within()
  TimePoint await_reads_from_;  // later after an attempt in which that has not helped
  TimePoint writes_resume_at_;
  TimePoint paused_since_;           // if that is in the future
  std::vector<Callback> answering_;  // waiting for the snapshot in progress

  Mutex mutex_;
  std::vector<Callback> asked_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::snapshot
