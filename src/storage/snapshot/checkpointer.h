#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/base/worker.h"
#include "storage/snapshot/counters.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/dependencies.h"
#include "storage/snapshot/open_files.h"
#include "storage/snapshot/options.h"
#include "storage/snapshot/past.h"
#include "storage/snapshot/snapshot_record.h"
#include "storage/snapshot/wal_shrinker.h"
#include "storage/snapshot/write_behind.h"
#include "storage/sqlite/connection.h"

namespace rqlite::snapshot {

// Moves pages from the WAL into the main file, and syncs both files.
//
// The caller must make an intent durable before it has the intent's frames copied. Views keep the
// pages that a copy overwrites; see Past. If the disk has no space for a checkpoint, a WalDrain
// replaces it, while reads wait. If it has no space at all, the pages stay in the WAL.
//
// Threads: the apply thread, except where a method names the helper.
class Checkpointer {
 public:
  // All must outlive *this.
  Checkpointer(const SnapshotDependencies& deps, const DatabaseFiles& paths,
               const SnapshotOptions& options, SnapshotCounters& counters, sqlite::WalVfs& vfs);

  Status open();
  // Stops watching the writer, and ends all views. Call it before the destructor.
  void detach();
  // See OpenFiles::replace_by(). Ends all views.
  Status replace_files(std::uint64_t number, const execution::SessionState& session);
  // The main file has everything, and no checkpoint was needed for that.
  void note_new_files();

  [[nodiscard]] const OpenFiles& files() const { return open_; }
  void close_replaced_files() { open_.close_replaced(); }
  // Makes the guard read at the end of the WAL; see OpenFiles.
  Status renew_guard();
  void close_guard() { open_.close_guard(); }

  [[nodiscard]] std::uint64_t wal_bytes_now() const;
  // The size from which reads must make way for a snapshot; see SnapshotOptions.
  void set_wal_bytes_for_reads(std::uint64_t bytes) {
    wal_bytes_for_reads_ = std::min(bytes, options_.wal_bytes_for_reads);
  }
  [[nodiscard]] std::uint64_t wal_bytes_for_reads() const { return wal_bytes_for_reads_; }
  [[nodiscard]] bool is_wal_over_limit() const { return wal_bytes_now() >= wal_bytes_for_reads_; }
  // Whether anything was written since the WAL was copied completely. If not, the WAL may still
  // hold old frames, but the next write overwrites them, so no later frame can depend on them.
  [[nodiscard]] bool wal_has_news() const;
  // Whether the last two calls of copy_all() found the same WAL: readers kept it from restarting.
  [[nodiscard]] bool has_missed_restart() const { return missed_restart_; }
  // Whether further writes could take the space that a checkpoint needs.
  [[nodiscard]] bool is_space_tight() const { return 2 * main_growth_bytes() > free_bytes(); }
  // How much a checkpoint of the whole WAL would shorten the main file.
  [[nodiscard]] std::uint64_t main_surplus_bytes() const;
  // Puts the WAL's size and header into `intent`.
  Status describe_wal(SnapshotRecord& intent) const;

  // The first step of a snapshot, on the helper's thread. The copy includes the sync of the main
  // file. kUnavailable: readers are in the way.
  Status sync_wal_in_pieces() { return flush_and_sync_wal(&WriteBehind::sync_data_in_pieces); }
  Status copy_in_pieces(const SnapshotRecord& intent);

  // The second step, with the writer blocked. `intent` must cover the whole WAL, and a drain makes
  // it complete. kUnavailable and kDiskFull: may be retried.
  Status sync_wal() { return flush_and_sync_wal(&WriteBehind::sync_data); }
  Status copy_all(SnapshotRecord& intent);

  // The time spent in all syncs so far. Precondition: the helper has no job.
  [[nodiscard]] Nanos sync_time() const { return sync_time_; }

  // Frees a piece of the WAL's file that the WAL no longer uses. If no write comes to restart a
  // large WAL after its snapshot, this does it: on a full disk, none can come. Returns when to call
  // it again.
  TimePoint shrink_wal();

  // Restarts the WAL as the next write would. kUnavailable: a read is still in the way after
  // `timeout`, or the main file lacks some pages.
  Status restart_wal(std::chrono::milliseconds timeout = {});
  // Frees all of the WAL's file at once, while new reads wait. kUnavailable: a read is in the way,
  // or the main file lacks some pages. Precondition: the record is complete.
  Status empty_wal();

  // A view of the database, which has all entries up to `index`. See Past::take_view().
  Result<std::unique_ptr<View>> take_view(raft::Index index, std::uint64_t extra_bytes);
  [[nodiscard]] bool has_views() const { return past_->has_views(); }
  // The memory that all views take. From any thread.
  [[nodiscard]] std::uint64_t past_bytes() const { return past_->kept_bytes(); }

 private:
  // Passes the files that open_ has just opened to past_ and to both WriteBehinds.
  void use_open_files();
  Status checkpoint_or_drain(SnapshotRecord& intent);
  Status checkpoint(const SnapshotRecord& intent, sqlite::FileWatcher& watcher);
  Status drain(SnapshotRecord& intent);
  void count(const SnapshotRecord& intent, const sqlite::Connection::Checkpoint& done);
  Status flush_and_sync_wal(Status (WriteBehind::*how)());
  Status sync(WriteBehind& file, Status (WriteBehind::*how)());
  [[nodiscard]] std::uint64_t free_bytes() const;
  // How much a checkpoint of the whole WAL would extend the main file.
  [[nodiscard]] std::uint64_t main_growth_bytes() const;

  const SnapshotDependencies& deps_;
  const DatabaseFiles& paths_;
  const SnapshotOptions& options_;
  SnapshotCounters& counters_;

  const std::shared_ptr<Past> past_;  // shared with its views
  InlineExecutor at_once_;  // a checkpoint waits for its syncs, so it never outruns the disk
  WriteBehind main_syncs_;
  WriteBehind wal_syncs_;
  WalShrinker shrinker_{{options_.wal_bytes_kept, options_.wal_bytes_freed_at_once}};
  OpenFiles open_;  // after all that share its files, so that its connections close first

  std::uint64_t moved_commits_ = 0;  // WAL position when all of it was copied
  TimePoint moved_at_;
  Bytes moved_wal_header_;       // of the WAL at that time; a restart changes it
  bool missed_restart_ = false;  // that was the same WAL as the time before
  TimePoint drain_not_before_;
  std::uint64_t wal_bytes_for_reads_ = options_.wal_bytes_for_reads;

  // The helper uses these while it has a job.
  Bytes counted_wal_header_;  // the WAL whose first counted_frames_ are in moved_frames
  std::uint64_t counted_frames_ = 0;
  Nanos sync_time_{};
};

}  // namespace rqlite::snapshot
