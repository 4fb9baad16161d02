#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/slot_file.h"
#include "common/base/worker.h"
#include "storage/command/command.h"
#include "storage/dedup/client_sessions.h"
#include "storage/dedup/outcome_journal.h"
#include "storage/execution/writer.h"
#include "storage/raft/types.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/frozen_main.h"
#include "storage/snapshot/merged_copy.h"
#include "storage/snapshot/observer.h"
#include "storage/snapshot/open_files.h"
#include "storage/snapshot/pace.h"
#include "storage/snapshot/past.h"
#include "storage/snapshot/snapshot_record.h"
#include "storage/snapshot/wal_shrinker.h"
#include "storage/snapshot/write_behind.h"
#include "storage/sqlite/connection.h"

namespace rqlite::snapshot {

// Takes snapshots: brings SQLite's main file durably to the state of an applied entry N, so that
// the log up to N can be deleted. The main file is the snapshot; there is no other copy.
//
// Between snapshots all changes are in SQLite's WAL, which is not synced and is discarded when the
// node restarts. A snapshot takes two steps. The first moves nearly everything and does not block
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
// retried later.
//
// Even after a complete snapshot, the WAL restarts only if it has no reader at the next write.
// Reads that overlap can prevent that for ever, so the size of the WAL counts in both cases.
//
// Reads of this node end when the WAL gets too large. Those of other processes do not, so the
// database moves to new files, and these processes keep the old ones:
//
//   kMoving          as kIdle; the copier merges the main file and the WAL     go_on_moving():
//                    into one new file. Writes continue. No checkpoint runs    the rest, with the
//                                                                              writer blocked, and
//                                                                              exchange()
//
// Backups and other members read the main file between two snapshots (MainFileReaders).
//
// If the disk has no space for the checkpoint, finish() uses a WalDrain instead, while reads wait,
// too. If it has no space at all, the pages stay in the WAL, and the log is kept.
//
// Threads: the apply thread, except for request() and freeze(). Failure: the first error other than
// a full disk or readers in the way is final.
class Snapshotter {
 public:
  struct Options {
    std::uint64_t entries_max = 8192;       // entries since the last snapshot that start one
    std::uint64_t wal_bytes_max = 4 << 20;  // WAL size that starts one; 0: none does
    std::chrono::nanoseconds interval{std::chrono::seconds(10)};  // between checks of these two
    // These start a snapshot without waiting for the interval: a restart would replay too much.
    std::uint64_t urgent_wal_bytes = 16 << 20;
    std::uint64_t urgent_log_bytes = 64 << 20;
    // let_wal_grow() puts a snapshot off only while a restart would replay for less than this.
    Nanos grown_replay_max{std::chrono::seconds(2)};
    // At this size of the WAL, reads that block a snapshot or the WAL's restart are ended:
    // otherwise the WAL would grow for as long as they run.
    std::uint64_t wal_bytes_for_reads = std::uint64_t{1} << 30;
    // What still blocks snapshots after this time is a read of another process.
    std::chrono::nanoseconds reads_end_within{std::chrono::seconds(5)};
    // Up to this much of the WAL is moved with the writer blocked, without the first step.
    std::uint64_t held_bytes_max = 512 << 10;
    // Up to this many bytes of outcomes, too.
    std::uint64_t held_outcomes_bytes_max = 128 << 10;
    // Writes get no spare bytes (see Pace) once the first step has run this often without gaining
    // on them, or the WAL has this size. At twice the size, their pauses have no limit.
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
    std::uint64_t drain_free_bytes_min = 1 << 20;
    std::chrono::milliseconds drain_waits_for_reads{2000};
    std::uint64_t past_bytes_max = 256 << 20;  // see Past
  };

  // The outcome of a requested snapshot: ok, kUnavailable (because of readers), kDiskFull, or
  // `nothing_new`.
  struct Outcome {
    Status status;
    bool nothing_new = false;
  };
  using Callback = std::function<void(const Outcome&)>;
  // Called with the record of each complete snapshot. `replaced`: the snapshot is not the result of
  // the entries before it, which are no longer needed.
  using OnTaken = std::function<void(const SnapshotRecord&, bool replaced)>;

  // All must outlive *this, as must `paths`. `wake` makes the apply thread call poll() soon;
  // thread-safe.
  struct Dependencies {
    FileSystem& files;
    Executor& helper;
    Executor& copier;  // for copying the main file, which may take minutes
    execution::Writer& writer;
    SlotFile& slot;
    dedup::ClientSessions& outcomes;
    dedup::OutcomeJournal& journal;
    const Clock& clock;
    std::function<void()> wake;
    OnTaken on_taken;
    // keep_out(true) keeps all others from opening the database until keep_out(false).
    std::function<void(bool)> keep_out;
    // Ends reads that have run for a while.
    std::function<void()> end_reads;
    // Makes durable what is kept elsewhere of the entries that a snapshot replaces. On the apply
    // thread or the helper's. Empty: there is nothing.
    std::function<Status()> save_changes = {};
    Observer* observer = nullptr;  // null: there is none
    // The space that snapshots may use. Empty: all that is free.
    std::function<std::uint64_t()> free_bytes = {};
  };
  static Result<std::unique_ptr<Snapshotter>> open(Dependencies deps, const DatabaseFiles& paths,
                                                   Options options, const SnapshotRecord& last,
                                                   const char* base_vfs);
  ~Snapshotter();

  // The state as of the last applied entry, for poll().
  struct Applied {
    raft::Index index;
    raft::Term term;
    Bytes conf_state;
    ReplicatedState state;
  };

  // Call both between two groups of entries: the first counts the bytes that the group added to the
  // log and its time, the second does what is due.
  void note_applied(std::size_t bytes, Nanos took) {
    log_bytes_ += bytes;
    replay_takes_ += took;
  }
  Status poll(const Applied& applied);
  // When to call poll() again if nothing is applied. While the helper works there is no such time:
  // the helper wakes the apply thread when it is done.
  [[nodiscard]] TimePoint due() const { return is_idle() ? due_ : TimePoint::max(); }
  // The caller should apply no entry before this time; see Pace. It changes with each poll().
  [[nodiscard]] TimePoint writes_resume_at() const { return writes_resume_at_; }

  // Raises `urgent_wal_bytes` to `bytes` until the next call, within `grown_replay_max`. Snapshots
  // then leave out their first step.
  void let_wal_grow(std::uint64_t bytes) { grown_wal_bytes_ = bytes; }
  [[nodiscard]] std::uint64_t wal_bytes_now() const;

  // Requests a snapshot of everything applied so far. `done` is called on the apply thread.
  void request(Callback done) EXCLUDES(mutex_);

  // Requests the main file for reading, with everything applied so far, which takes a snapshot.
  // There is one reader at a time. The request waits up to `patience` for that reader, and for
  // readers that block the snapshot, then fails with kUnavailable. `done` is called on the apply
  // thread.
  void freeze(Nanos patience, MainFileReader reader, FreezeCallback done) {
    readers_.request(patience, reader, std::move(done));
  }

  // Takes a snapshot of exactly `applied` now, while writes wait. kUnavailable and kDiskFull: may
  // be retried. Any other error is final.
  Status take_now(const Applied& applied);
  // Like poll(), but takes a snapshot now, while writes wait, so that the WAL can restart. Does
  // nothing if that is not possible at the moment. Errors are final.
  Status empty_wal(const Applied& applied);

  // Replaces the database with the file that was set aside, which is at once a snapshot. `applied`
  // is the state including the entry that asks for this. Readers keep their views of the old
  // database. kDiskFull: nothing has changed, may be retried. Any other error is final.
  Status replace_database(const Applied& applied, const command::Replacement& replacement);

  // Installs another member's snapshot: replaces the database and the outcomes of requests. Readers
  // keep their views of the old database. Any error is final: the state in memory may then be a mix
  // of old and new, which only a restart resolves.
  Status install(const ReceivedSnapshot& received);

  // A view of the database, which has all entries up to `index`. It is lost when the database moves
  // to other files. Call it between two groups of entries.
  Result<std::unique_ptr<View>> take_view(raft::Index index);
  // The memory that all views take. From any thread.
  [[nodiscard]] std::uint64_t past_bytes() const { return past_->kept_bytes(); }

  [[nodiscard]] const SnapshotRecord& last() const { return last_; }
  [[nodiscard]] Observer* observer() const { return deps_.observer; }
  // No snapshot is in progress.
  [[nodiscard]] bool is_idle() const { return phase_ == Phase::kIdle; }

  // For status, from any thread.
  struct Counters {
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
  [[nodiscard]] const Counters& counters() const { return counters_; }

 private:
  enum class Phase { kIdle, kSavingOutcomes, kSyncingWal, kCopying, kMoving };

  Snapshotter(Dependencies deps, const DatabaseFiles& paths, Options options, SnapshotRecord last,
              const char* base_vfs);

  [[nodiscard]] bool is_wanted(const Applied& applied) const;
  // Whether a wanted snapshot is due only to the WAL's size.
  [[nodiscard]] bool is_for_wal(const Applied& applied) const;
  // Copies the intent's frames into the main file. kUnavailable: readers are in the way. Like
  // sync(), it runs on the apply thread, or on the helper's while the helper has a job.
  Status checkpoint(sqlite::FileWatcher& watcher);
  [[nodiscard]] std::uint64_t free_bytes() const;
  // How much a checkpoint of the whole WAL would extend the main file.
  [[nodiscard]] std::uint64_t main_growth_bytes() const;
  // For an intent of the whole WAL, with the writer blocked. A drain makes intent_ complete.
  Status checkpoint_or_drain();
  Status drain();
  void count(const sqlite::Connection::Checkpoint& done);
  // Records that writes were blocked for `time`.
  void held_for(Nanos time);
  Status sync(WriteBehind& file, Status (WriteBehind::*how)());
  [[nodiscard]] bool has_grown() const;
  [[nodiscard]] std::uint64_t urgent_wal_bytes() const;
  [[nodiscard]] bool wal_has_news() const;
  // Does what is due.
  Status step(const Applied& applied);
  // Sets writes_resume_at_.
  void pace_writes();
  // Whether bounding the WAL matters more than short pauses.
  [[nodiscard]] bool is_wal_too_large() const;
  Status begin(const Applied& applied);
  void copy();
  Status finish(const Applied& applied);
  // A snapshot is complete, for which the writer was blocked since `start`.
  void note_taken(TimePoint start);
  // Writer blocked: syncs the current WAL, copies it into the main file and syncs that.
  Status move_all(const Applied& applied);
  // Fills `record` with the state as of `applied`, and saves all outcomes in the journal.
  Status note_state(const Applied& applied, SnapshotRecord& record);
  // Checks that the file set aside is there and complete.
  Status check_set_aside(const command::Replacement& file);
  void abandon_this();
  // Replaces the main file with the file set aside, whose content `record` describes. kDiskFull:
  // nothing has changed.
  Status exchange(SnapshotRecord record, const command::Replacement& file, Lineage lineage);
  // Makes `record`, of new files, the last snapshot. `replaced`: as for OnTaken.
  Status taken_over(SnapshotRecord record, bool replaced);
  // Readers have blocked a snapshot, or the WAL's restart. If the WAL is too large, ends those of
  // this process, and later decides to leave the files to those of others.
  void end_or_leave_reads();
  Status begin_move();
  Status go_on_moving(const Applied& applied);
  Status give_up_moving(const Status& why);
  void drop_copy();
  // Makes `record` durable, after everything that the log before it was still needed for.
  Status put_record(const SnapshotRecord& record, Lineage lineage = Lineage::kApplied);
  // Notes for the observer what the WAL would change in the main file.
  void note_wal_pages();
  // Announces last_. `replaced`: as for OnTaken.
  Status announce(bool replaced);
  void save_outcomes();
  Status save_rest();
  Status make_intent(const Applied& applied);
  // Ends this attempt; the next comes later. Returns `why` unless it is a temporary error.
  Status give_up(const Status& why);
  void answer(const Outcome& outcome);
  void take_requests() EXCLUDES(mutex_);
  // Frees a piece of the WAL's file that the WAL no longer uses.
  void shrink_wal();
  Status take_helper_result(bool& ready) EXCLUDES(mutex_);
  void run_on(Executor& executor, std::function<Status()> work) EXCLUDES(mutex_);
  void run_on_helper(std::function<Status()> work) EXCLUDES(mutex_) {
    run_on(deps_.helper, std::move(work));
  }
  // Passes the files that open_ has just opened to past_ and to both WriteBehinds.
  void use_open_files();
  void wait_for_helper() EXCLUDES(mutex_);
  // Makes the guard read at the end of the WAL. Writer blocked, so that no write comes in between.
  Status renew_guard();

  // Constant after construction.
  const Dependencies deps_;
  const DatabaseFiles& paths_;
  const Options options_;

  Counters counters_;
  const std::shared_ptr<Past> past_;  // shared with its views

  // Used only on the apply thread, except that the helper checkpoints and syncs the files.
  MainFileReaders readers_;
  InlineExecutor at_once_;  // a checkpoint waits for its syncs, so it never outruns the disk
  WriteBehind main_syncs_;
  WriteBehind wal_syncs_;
  WalShrinker shrinker_{{options_.wal_bytes_kept, options_.wal_bytes_freed_at_once}};
  OpenFiles open_;          // after all that share its files, so that its connections close first
  bool disk_full_ = false;  // at the last attempt
  Phase phase_ = Phase::kIdle;
  SnapshotRecord last_;                                       // complete
  SnapshotRecord intent_;                                     // of the snapshot in progress
  std::optional<sqlite::WalPages> wal_pages_{std::in_place};  // for the next put_record()
  std::uint64_t log_bytes_ = 0;                               // applied since last_ began
  Nanos replay_takes_{0};                                     // the time that applying them took
  std::uint64_t grown_wal_bytes_ = 0;
  std::uint64_t held_in_time_bytes_ = 256 << 20;  // its limit, from the last large finish()
  int rounds_ = 0;                 // runs of the first step in this snapshot, without gain
  std::uint64_t round_bytes_ = 0;  // what the last one had to move
  Pace pace_;
  TimePoint writes_resume_at_;
  TimePoint paused_since_;           // if that is in the future
  TimePoint began_;                  // when this snapshot began
  bool for_wal_ = false;             // it was taken only because of the WAL's size
  std::uint64_t copied_bytes_ = 0;   // of the WAL, already in the main file
  std::uint64_t moved_commits_ = 0;  // WAL position when all of it was copied
  Bytes moved_wal_header_;           // of the WAL at that time; a restart changes it
  bool missed_restart_ = false;      // that was the same WAL as the time before
  Bytes counted_wal_header_;         // the WAL whose first counted_frames_ are in moved_frames
  std::uint64_t counted_frames_ = 0;
  Nanos syncing_{};  // sync time in this snapshot; the helper adds to it
  TimePoint due_;
  TimePoint next_look_;
  TimePoint not_before_;                       // after an attempt that failed
  std::vector<Callback> answering_;            // waiting for the snapshot in progress
  std::optional<TimePoint> over_limit_since_;  // the WAL, because of readers
  bool moves_ = false;                         // instead of the next snapshot
  TimePoint move_not_before_;
  TimePoint drain_not_before_;
  bool empties_wal_ = false;
  std::shared_ptr<MergedCopy> copy_;  // while moving; used by the copier while it has a job
  std::uint64_t move_to_ = 0;         // the copy's number among the files set aside

  Mutex mutex_;
  CondVar idle_;  // signals that helper_jobs_ became 0
  std::vector<Callback> asked_ GUARDED_BY(mutex_);
  // May exceed 1: a new job can start before the last one has quite ended.
  int helper_jobs_ GUARDED_BY(mutex_) = 0;
  std::optional<Status> helper_result_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::snapshot
