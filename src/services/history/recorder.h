#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/random.h"
#include "common/base/spare_space.h"
#include "services/history/base.h"
#include "services/history/budget.h"
#include "services/history/catalog.h"
#include "services/history/entry.h"
#include "services/history/main_checksum.h"
#include "services/history/undo_claims.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/observer.h"

namespace rqlite::history {

class Folder;
struct StoredIntervals;

// Keeps a node's history, from cluster level 4 on: the requests that ran, and the pages that
// snapshots overwrite. Both are durable before the snapshot is. After any error it discards all of
// history, and begins again at a later snapshot.
//
// Threads: any, and it has none. The apply thread only copies requests; work() compresses them.
class Recorder final : public snapshot::Observer, public Source, public SpareSpace {
 public:
  static constexpr Nanos kDefaultRetention = std::chrono::hours(7 * 24);

  struct Options {
    std::string directory;  // the data directory
    Engine engine;
    Nanos retention = kDefaultRetention;  // 0: no history
    std::uint64_t bytes_max = 0;          // 0: follows the database's size; see budget.h
    // An interval ends once its writes took so long, which bounds the time of a replay.
    Nanos apply_time_max = std::chrono::seconds(30);
    std::function<std::uint64_t()> random = random_from_system;
  };

  // `files` and `clock` must outlive it, and it must outlive the store. `files` must not take
  // spare space.
  Recorder(Options options, FileSystem& files, const Clock& clock);
  ~Recorder() override;

  // For a thread of the caller's. wait() blocks for a second, or until work() is due earlier, and
  // returns false after stop(). work() stores the waiting writes, drops what is too old or too
  // much, and completes the main file's checksum. It returns whether the caller should ask the
  // store for a snapshot.
  bool wait() EXCLUDES(mutex_);
  bool work() EXCLUDES(freeing_mutex_, folder_mutex_, mutex_);
  void stop() EXCLUDES(mutex_);

  // Does not block.
  struct Report {
    Nanos retention{0};         // 0: history is off
    bool is_recording = false;  // false: off, or it waits for level 4, disk space or a snapshot
    std::uint64_t bytes = 0;
    std::uint64_t budget_bytes = 0;
    std::size_t intervals = 0;
    std::uint64_t oldest_index = 0;  // the oldest state is that after this entry
    std::int64_t oldest_unix_milliseconds = 0;
    std::uint64_t erased_index = 0;  // of the last erasure
    Status deletion = {};            // an error: erased or discarded files are still there
    // Grows when states that were opened before must not be used any more: at an erasure, and if
    // the log contradicts the tail.
    std::uint64_t revision = 0;
    // Since the start.
    std::uint64_t discards = 0;  // after errors
    std::uint64_t shrinks = 0;   // deletions for space, of what had not expired
    std::uint64_t last_write = 0;
    Nanos apply_time{0};  // of the recorded writes
  };
  [[nodiscard]] Report report() EXCLUDES(mutex_);
  [[nodiscard]] const Engine& engine() const { return options_.engine; }

  // Whether an undo may write `bytes`. kDiskFull: they only fit in the place of history.
  Status allow_undo(std::uint64_t bytes) EXCLUDES(mutex_);

  // Source
  [[nodiscard]] std::uint64_t owed_bytes() override EXCLUDES(mutex_);
  Result<Catalog> catalog() override EXCLUDES(folder_mutex_, mutex_);
  void note_copy(std::int64_t bytes) override { copy_bytes_ += bytes; }
  void note_shared_blocks() override { copies_share_blocks_ = true; }

  // SpareSpace: copies of past states that no job uses, and then history, oldest first.
  [[nodiscard]] std::uint64_t spare_bytes() override EXCLUDES(mutex_);
  bool release() override EXCLUDES(freeing_mutex_, folder_mutex_, mutex_);
  // The owner of these copies gives their size, and a function that deletes them, or null.
  void note_idle_copies(std::uint64_t bytes) { idle_copy_bytes_ = bytes; }
  void set_idle_copies_deleter(std::function<void()> deleter) EXCLUDES(freeing_mutex_);

  // Observer
  void before_recovery() override;
  void before_new_cluster(const std::string& cluster_id) override;
  void on_open(const snapshot::SnapshotRecord& record, snapshot::MainFile main) override;
  void on_close() override;
  [[nodiscard]] bool wants_effects() const override { return is_recording_; }
  void on_applied(std::span<const execution::GroupApply::Work> entries, raft::Index index,
                  const snapshot::ReplicatedState& state, Nanos took) override;
  void before_load(WallTime time) override { load_time_ = time; }
  void before_snapshot(raft::Index index, snapshot::Lineage lineage,
                       const std::optional<sqlite::WalPages>& pages) override;
  void on_snapshot(const snapshot::SnapshotRecord& record, snapshot::MainFile main,
                   bool replaced) override;
  void on_nothing_new() override;
  void on_diverged() override;

 private:
  void note_undo_claim(const execution::GroupApply::Work& entry) EXCLUDES(folder_mutex_);
  // Returns the size of all writes that wait.
  Result<std::size_t> enqueue(std::span<const execution::GroupApply::Work> entries,
                              raft::Index index, const TimeZone& zone, Nanos took) EXCLUDES(mutex_);
  [[nodiscard]] std::size_t waiting_bytes() const REQUIRES(mutex_);
  void follow_snapshot(const snapshot::SnapshotRecord& record, snapshot::MainFile main,
                       bool replaced) EXCLUDES(folder_mutex_);
  // Runs `step`, discards history if that fails, and updates the report.
  void attempt(const std::function<Status()>& step) REQUIRES(folder_mutex_);
  void discard() REQUIRES(folder_mutex_);
  void publish() REQUIRES(folder_mutex_);
  void follow(const snapshot::ReplicatedState& state) REQUIRES(folder_mutex_);
  // Why no interval can begin now; empty if one can.
  std::string obstacle() REQUIRES(folder_mutex_);
  bool is_interval_due() REQUIRES(folder_mutex_);
  // Whether the open interval has nothing after the seal of the last snapshot.
  bool is_at_snapshot() REQUIRES(folder_mutex_);
  // These five begin an interval at the last snapshot.
  Status resume(StoredIntervals found) REQUIRES(folder_mutex_);
  Status next_interval(std::shared_ptr<File> old_main) REQUIRES(folder_mutex_);
  Status begin_from_nothing() REQUIRES(folder_mutex_);
  // After a closed interval, whose last state has the digest `last`.
  Status begin_next(Digest last) REQUIRES(folder_mutex_);
  Status begin_interval(Digest digest, std::int64_t unix_milliseconds) REQUIRES(folder_mutex_);
  // Drops the tail if these entries differ from it.
  Status check_tail(std::span<const execution::GroupApply::Work> entries, raft::Index index)
      REQUIRES(folder_mutex_);
  Status store_writes() REQUIRES(folder_mutex_);
  // Deletes the idle copies of past states if owed_bytes() need their space.
  void make_room_for_pages() EXCLUDES(freeing_mutex_, folder_mutex_);
  Status save_pages(const sqlite::WalPages& pages) REQUIRES(folder_mutex_);
  // Adds at most `bytes_max` of the missing pages to the checksum.
  void sum_missing_pages(std::uint64_t bytes_max) EXCLUDES(folder_mutex_);
  // Stores it if it is complete.
  Status store_checksum() REQUIRES(folder_mutex_);
  Status restart_sum(std::optional<std::uint64_t> sum) REQUIRES(folder_mutex_);
  // Drops the oldest intervals until none has expired, and `more_bytes` fit into the budget.
  Status trim(std::uint64_t more_bytes) REQUIRES(folder_mutex_);
  // Drops the oldest interval before it has expired, and tells the operator.
  Status shrink(std::string_view why) REQUIRES(folder_mutex_);
  // The open interval is about to get `more_bytes`.
  void update_budget(std::uint64_t more_bytes = 0) REQUIRES(folder_mutex_);

  const Options options_;
  const snapshot::DatabaseFiles paths_;
  FileSystem& files_;
  const Clock& clock_;
  std::atomic<bool> is_recording_{false};  // written with both locks
  std::atomic<bool> checks_tail_{false};
  std::atomic<bool> has_diverged_{false};
  std::atomic<std::uint64_t> erased_{0};
  std::atomic<std::int64_t> copy_bytes_{0};
  std::atomic<std::uint64_t> idle_copy_bytes_{0};
  std::atomic<bool> copies_share_blocks_{false};
  std::atomic<std::uint64_t> deleted_bytes_{0};  // not free yet, and work() has not taken them
  std::atomic<std::uint64_t> freeing_bytes_{0};  // not free yet, and work() has taken them
  std::atomic<int> waiting_for_space_{0};        // calls of release()

  // Used only on the apply thread.
  WallTime load_time_;
  command::Header last_entry_;

  // Held while deleted files are freed. Taken first.
  Mutex freeing_mutex_;
  std::function<void()> delete_idle_copies_ GUARDED_BY(freeing_mutex_);

  // Held during I/O. Taken before `mutex_`.
  Mutex folder_mutex_;
  const std::unique_ptr<Folder> folder_;
  snapshot::MainFile main_ GUARDED_BY(folder_mutex_);            // null while the store is not open
  snapshot::SnapshotRecord snapshot_ GUARDED_BY(folder_mutex_);  // the last complete one
  Digest snapshot_digest_ GUARDED_BY(folder_mutex_);             // if is_at_snapshot()
  PageSum page_sum_ GUARDED_BY(folder_mutex_);                   // while an interval is open
  bool is_recovering_ GUARDED_BY(folder_mutex_) = false;
  std::uint64_t contradicted_tails_ GUARDED_BY(folder_mutex_) = 0;
  std::uint32_t level_ GUARDED_BY(folder_mutex_) = 0;
  Space space_ GUARDED_BY(folder_mutex_);
  UndoClaims undos_ GUARDED_BY(folder_mutex_){files_, paths_.directory + "/undo-claims"};
  Nanos apply_time_before_ GUARDED_BY(folder_mutex_){0};  // the open interval
  TimePoint next_request_ GUARDED_BY(folder_mutex_);      // for a snapshot

  Mutex mutex_;
  CondVar due_;  // enough writes wait, the checksum lacks pages, or stop() was called
  bool is_stopped_ GUARDED_BY(mutex_) = false;
  std::deque<WritesBlock> waiting_ GUARDED_BY(mutex_);
  Status lost_writes_ GUARDED_BY(mutex_);        // why `waiting_` lacks some
  bool lacks_pages_ GUARDED_BY(mutex_) = false;  // the checksum does
  std::uint64_t applied_ GUARDED_BY(mutex_) = 0;
  std::uint64_t saved_ GUARDED_BY(mutex_) = 0;  // the index of the last snapshot
  Report report_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::history
