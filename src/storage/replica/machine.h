#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "storage/dedup/client_sessions.h"
#include "storage/execution/group_apply.h"
#include "storage/execution/writer.h"
#include "storage/raft/state_machine.h"
#include "storage/replica/applied_index.h"
#include "storage/replica/change_sink.h"
#include "storage/replica/resources.h"
#include "storage/replica/skipped_requests.h"
#include "storage/replica/write.h"
#include "storage/replica/write_scale.h"
#include "storage/snapshot/set_aside.h"
#include "storage/snapshot/snapshotter.h"

namespace rqlite::replica {

// A write in consensus: the command for the log, and the callback that waits for it.
class WriteProposal final : public raft::Proposal {
 public:
  WriteProposal(Bytes command, std::unique_ptr<WriteCallback> callback)
      : command_(std::move(command)), write_(std::move(callback)) {}

  [[nodiscard]] BytesView data() const override { return command_; }
  // The callback gets only the first outcome.
  void failed(const Status& why) override {
    if (write_) std::exchange(write_, nullptr)->failed(why);
  }
  void applied(raft::Index index, std::vector<command::RequestResult> results) {
    if (write_) std::exchange(write_, nullptr)->applied(index, std::move(results));
  }
  void deferred(const command::Command& entry, std::vector<command::RequestResult> results) {
    if (write_) std::exchange(write_, nullptr)->deferred(entry, std::move(results));
  }
  void committed() override {
    if (write_) write_->committed();
  }
  // Whether the callback has not been called yet.
  [[nodiscard]] bool waits() const { return write_ != nullptr; }

 private:
  const Bytes command_;
  std::unique_ptr<WriteCallback> write_;
};

// The replicated state machine: applies committed entries in order, and takes snapshots in between.
//
// Threads: one at a time, see Applier. Failure: kDiskFull and kUnavailable from apply() are
// temporary, and resume() continues where it stopped. Other errors are final. kSuperseded:
// everything is durable, and a later release must take over.
class Machine {
 public:
  // Called when an entry or a snapshot changed the members or the cluster's level, or ended the
  // wait for its backup, before the entry's writer is told.
  using OnMembers = std::function<void(const snapshot::Snapshotter::Applied&)>;
  // Called right after the scrub step at `index` is applied.
  using OnScrubStep = std::function<void(raft::Index index, const command::ScrubStep&)>;

  struct Options {
    execution::GroupApply::Options groups = {};
    // Cluster levels up to this one are accepted. One above kLevelMax needs a later release, to be
    // started afterwards.
    std::uint32_t level_max = command::kLevelMax;
    OnMembers on_members = {};
    // Called after each batch, before clients hear of it: what they do next must find its effect
    // everywhere.
    std::function<void()> on_batch = {};
    OnScrubStep on_scrub_step = {};
    ChangeSink* changes = nullptr;            // null: this node has no change data capture
    std::size_t changes_bytes_max = 1 << 20;  // in a part of an entry's rows
    SkippedRequests skipped = {};             // only in a recovery, which makes a new cluster
    std::function<Resources()> measure = {};  // this node's resources; null: no limits
    std::uint64_t small_wal_bytes = 1 << 20;  // up to this size, make_space() ignores a WAL
  };

  // All must outlive *this. `self` is this node; `state` is `snapshotter`'s last record.
  Machine(execution::Writer& writer, snapshot::Snapshotter& snapshotter,
          snapshot::SetAside& set_aside, AppliedIndex& applied, dedup::ClientSessions& outcomes,
          const snapshot::SnapshotRecord& state, raft::RaftId self, Options options);

  // Sets the listener for this node's own batches whose proposer no longer waits. Once
  // listen(nullptr) returns, the old listener is not called any more. From any thread.
  void listen(BatchListener* listener) EXCLUDES(mutex_);

  // Applies `entries`, which must follow the last ones, and notifies their writers. The proposals
  // of an unfinished batch stay with the machine until resume() completes it.
  Status apply(std::vector<raft::Committed> entries);
  Status resume();
  // Drops unfinished entries, and replaces the state with another member's snapshot. Any error is
  // final.
  Status install(const snapshot::ReceivedSnapshot& received);
  // Whether a forwarded write's outcome is known, so that a repetition needs no dry run.
  [[nodiscard]] bool has_applied(const command::Origin& origin) const {
    return outcomes_.forwarded().find(origin).has_value();
  }
  // The same for a request, by its idempotency key.
  [[nodiscard]] bool has_applied(BytesView request) const;
  // Fails the writers of unfinished entries. The entries stay for resume() or a restart.
  void tell_waiting(const Status& why);

  // The writing connection, for use between batches.
  [[nodiscard]] execution::Writer& writer() { return writer_; }

  // A view of all that is applied, between batches.
  Result<std::unique_ptr<snapshot::View>> take_view() { return snapshotter_.take_view(now_.index); }

  // See WriteScale::Sizes. From any thread.
  [[nodiscard]] std::size_t batch_bytes_wanted() const { return batch_bytes_wanted_; }

  // Checkpoints a large WAL if disk space is short. Each entry fits alone, but the WAL frames of
  // several could still fill the disk. Precondition: the last apply() or resume() returned ok.
  Status make_space();
  // Does the snapshot work that is due. Precondition: the last apply() or resume() returned ok.
  Status poll_snapshots();
  [[nodiscard]] TimePoint snapshots_due() const { return snapshotter_.due(); }
  [[nodiscard]] TimePoint writes_resume_at() const { return snapshotter_.writes_resume_at(); }

  [[nodiscard]] const snapshot::Snapshotter::Applied& now() const { return now_; }
  // When the leader appended the last applied command, by the leader's clock; WallTime() if none
  // was applied since the start.
  [[nodiscard]] WallTime appended_at() const { return appended_at_; }
  // The snapshot at the start has no later write than that at `index`. From any thread.
  void started_after_write(raft::Index snapshot, raft::Index index) {
    std::uint64_t expected = snapshot.value();
    last_write_.compare_exchange_strong(expected, index.value());  // unless there was a write since
  }
  // The last entry with a command, and the last that could change the database; at first the
  // snapshot's index. From any thread.
  [[nodiscard]] raft::Index last_command() const { return raft::Index(last_command_); }
  [[nodiscard]] raft::Index last_write() const { return raft::Index(last_write_); }
  // The sizes at the end of the last batch. From any thread.
  struct Extent {
    std::int64_t growth = 0;  // see execution::SessionState
    std::uint64_t wal_bytes = 0;
    std::uint64_t database_bytes = 0;  // may be 0 if the main file has all of it
    std::uint64_t free_page_bytes = 0;
  };
  [[nodiscard]] Extent extent() EXCLUDES(extent_mutex_);

 private:
  // How to treat an entry: its position in a write queue's stream or the origin of a forwarded
  // write, if it has one of the two, and whether it must run.
  struct Place {
    bool is_command = false;  // false: the Raft core's own entry
    bool may_write = false;
    bool is_refused = false;  // the cluster awaits its backup: the entry has no effect at all
    std::optional<command::StreamPlace> place;
    std::size_t requests = 0;
    std::size_t applied_before = 0;  // its first requests, by an entry that deferred the others
    dedup::QueueSessions::Admission admission = dedup::QueueSessions::Admission::kNew;

    std::optional<command::Origin> origin;
    dedup::ForwardedWrites::Admission forwarded = dedup::ForwardedWrites::Admission::kNew;
    std::optional<dedup::ForwardedWrites::Answer> answer;  // what the first copy did
  };

  // Whether the command must be the first of its batch.
  [[nodiscard]] bool begins_batch(const command::Command& command) const;
  // Ensures that a write queue's batches are applied once and in order.
  void admit_queued(command::Command& command, raft::Index index, Place& at);
  // Ensures that a forwarded write is applied once.
  dedup::ForwardedWrites::Admission admit(const command::Origin& origin, raft::Index index);
  void keep_forwarded(const raft::Committed& entry, Place& at,
                      const execution::GroupApply::Work& work);
  // Begins a batch with the first entry of todo_. It takes each further entry only when the one
  // before has run, because that may defer requests, or write too many pages. A database
  // replacement, a piece of one and a level raise are batches of their own. Other batches end
  // before an entry that must begin one, and after a scrub step or a membership change, which
  // affects the admission of later entries.
  Status begin_batch();
  // Moves the next entry from todo_ to batch_, and admits it. nullopt: the batch ends here. Only
  // the first entry of a batch can have an error.
  Result<std::optional<execution::GroupApply::Work>> take_entry();
  [[nodiscard]] bool is_batch_full() const;
  // nullopt: the entry is the Raft core's own, or a membership change.
  [[nodiscard]] Result<std::optional<command::Command>> decode(const raft::Committed& entry) const;
  // Takes out the requests that must not run.
  Place admit(command::Command& command, raft::Index index);
  // The size from which the WAL is emptied between two batches.
  [[nodiscard]] std::uint64_t wal_bytes_max() const;
  // The error of a batch that `status` has stopped.
  [[nodiscard]] Status stopped(const Status& status) const;

  // machine_tasks.cc has the methods from here to replace_database_by().
  struct TaskTraits {
    bool begins_batch = false;
    bool may_write = false;  // to the database
  };
  [[nodiscard]] static TaskTraits traits_of(const command::Task& task);
  // Does what the batch's task does to files, if it has such a task.
  Status change_files();
  // Does the rest of the task, once the batch's requests are applied.
  void finish_task();
  Status take_piece(const command::Piece& piece);
  Status replace_database(const command::Replacement& replacement);
  // Puts the file in place, which every member has.
  Status replace_database_by(const command::Replacement& replacement);

  // Takes a snapshot of exactly the applied state, as this release must not apply more. Never ok.
  Status make_way();
  // Passes the changed rows of the finished batch on, if somebody wants them.
  Status pass_changes();
  // Passes on the sizes of `scale_`.
  void rescale();
  void note_extent() EXCLUDES(extent_mutex_);
  void finish_batch(Nanos took, std::uint64_t wal_bytes);
  void tell(raft::Committed& entry, Place& at, execution::GroupApply::Work& work);
  std::vector<command::RequestResult> results_before(const Place& at, BytesView batch);
  // The entry that has first used the idempotency key of the only request in `batch`, if known.
  [[nodiscard]] std::optional<raft::Index> index_of_key(BytesView batch) const;
  void apply_change(const raft::Committed& entry);

  execution::Writer& writer_;
  snapshot::Snapshotter& snapshotter_;
  snapshot::Observer* const observer_ = snapshotter_.observer();  // may be null
  AppliedIndex& applied_;
  snapshot::SetAside& set_aside_;
  dedup::ClientSessions& outcomes_;
  execution::GroupApply groups_;
  snapshot::IncomingDatabase incoming_;
  snapshot::Snapshotter::Applied now_;
  std::atomic<std::uint64_t> last_command_;
  std::atomic<std::uint64_t> last_write_;
  Mutex extent_mutex_;
  Extent extent_ GUARDED_BY(extent_mutex_){now_.state.session.growth};
  WallTime appended_at_{};
  WallTime batch_appended_at_{};      // the same of the batch
  std::deque<raft::Committed> todo_;  // after the batch
  std::vector<raft::Committed> batch_;
  std::size_t batch_bytes_ = 0;
  bool is_batch_closed_ = false;  // its last entry must end it
  command::Task task_;            // of the batch's last entry
  std::string refusal_;           // why the batch did not do it
  bool got_backup_ = false;       // the batch ended the wait for the backup
  std::vector<Place> places_;     // one for each entry of the batch

  const raft::RaftId self_;
  const Options options_;
  Resources resources_;
  TimePoint measure_at_;
  TimePoint warn_at_;                   // of short space
  std::uint64_t unmeasured_bytes_ = 0;  // written to the WAL since `resources_` was measured
  WriteScale scale_{[this] { return std::min(resources_.memory_bytes, resources_.free_bytes); }};
  std::atomic<std::size_t> batch_bytes_wanted_{0};
  Mutex mutex_;
  BatchListener* listener_ GUARDED_BY(mutex_) = nullptr;
};

}  // namespace rqlite::replica
