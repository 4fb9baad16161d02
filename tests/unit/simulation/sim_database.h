#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/slot_file.h"
#include "common/base/worker.h"
#include "fakes/machine_fixture.h"
#include "fakes/silent_alarm.h"
#include "fakes/sim_file_system.h"
#include "raft/raft_checker.h"
#include "simulation/sim_changes.h"
#include "simulation/sim_history.h"
#include "simulation/sim_world.h"
#include "storage/dedup/client_sessions.h"
#include "storage/dedup/outcome_journal.h"
#include "storage/execution/reader_pool.h"
#include "storage/execution/writer.h"
#include "storage/raft/state_machine.h"
#include "storage/replica/apply/applier.h"
#include "storage/replica/apply/machine.h"
#include "storage/replica/members/cluster_view.h"
#include "storage/replica/reads/applied_index.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/set_aside.h"
#include "storage/snapshot/snapshotter.h"
#include "storage/sqlite/changes/change_capture.h"
#include "storage/sqlite/files/wal_vfs.h"

namespace rqlite::simulation {

// The real state machine of a simulated member: SQLite, snapshots and sessions on a simulated disk.
// work() does what the apply thread does, but only now and then.
//
// Promise: no job runs, and no snapshot begins or ends, while the writer has an open transaction.
class SimDatabase final : public raft::StateMachine, private replica::Applier::Listener {
 public:
  SimDatabase(raft::RaftId id, SimFileSystem& files, const char* vfs, SimWorld& world);
  ~SimDatabase() override;

  // Opens the data directory; an empty one begins with `founded`.
  Status open(const snapshot::SnapshotRecord& founded);
  // Reads run on connections of this pool.
  [[nodiscard]] execution::ReaderPool& readers() { return *readers_; }
  [[nodiscard]] replica::AppliedIndex& applied() { return applied_; }
  [[nodiscard]] replica::ClusterView& view() { return view_; }
  [[nodiscard]] dedup::ClientSessions& sessions() { return outcomes_; }
  void listen(replica::BatchListener* listener) { machine_->listen(listener); }
  [[nodiscard]] snapshot::SetAside& set_aside() { return set_aside_; }
  [[nodiscard]] const snapshot::DatabaseFiles& paths() const { return paths_; }
  // Flushes the WAL's buffer, as when another program arrives. Returns the VFS for that program.
  const char* let_program_in();
  // Null if this cluster captures no changes.
  [[nodiscard]] SimChanges* changes() { return changes_.get(); }
  // SQLite gets no more memory after `allocations` while the next entries are applied.
  void limit_memory(std::uint64_t allocations) { allocations_left_ = allocations; }
  // The entries up to `last` were in the log at the start.
  void replays_until(raft::Index last) { replays_until_ = last; }

  void run_between(replica::Applier::Job job);
  [[nodiscard]] std::int64_t growth() { return machine_->extent().growth; }
  // Takes a view between two batches.
  void take_view(std::function<void(Result<std::unique_ptr<snapshot::View>>)> then);

  // Does some of what waits. An error ends the member.
  Status work();

  [[nodiscard]] raft::Snapshot snapshot() const;
  // The last snapshot, once after it was taken, and whether it replaced the database.
  std::optional<std::pair<raft::Snapshot, bool>> take_taken() {
    return std::exchange(taken_, std::nullopt);
  }
  [[nodiscard]] bool takes_snapshot() const { return !snapshotter_->is_idle(); }
  [[nodiscard]] raft::Index index() const { return machine_->now().index; }
  [[nodiscard]] bool awaits_backup() const { return machine_->now().state.awaits_backup; }
  [[nodiscard]] const std::optional<snapshot::IncomingFile>& incoming() const {
    return machine_->now().state.incoming;
  }
  // All rows and the schema.
  [[nodiscard]] std::string text();
  // See SimHistory::check().
  void check_past();

  // Keeps the content that came with a snapshot message until the core has decided about it.
  void stage(std::shared_ptr<const SimWorld::Content> content) { staged_ = std::move(content); }

  void apply(std::vector<raft::Committed> entries) override;
  Status restore(const raft::Snapshot& snapshot) override;
  void snapshot_wanted() override;
  [[nodiscard]] Status stalled() override { return applier_->stalled(); }
  [[nodiscard]] std::uint64_t free_bytes() override;
  void status_changed(const raft::Core::Status& status) override { view_.core_changed(status); }

 private:
  Status open_files(const snapshot::SnapshotRecord& record);
  Status open_changes(const snapshot::SnapshotRecord& record);
  void on_applied(raft::Index) override {}
  void on_look() override;
  void expire_waiting() override {}
  void on_status(const raft::Core::Status&) override {}
  void on_snapshot_wanted() override {}
  void on_failure(const Status& why) override { failure_ = why; }

  // Fails the history if the writer has an open transaction while `what` happens.
  void expect_no_transaction(const char* what);
  void work_on_applier();
  // Passes committed entries on to the applier, in batches of random size.
  void pass_on();
  // Takes the next ones that wait. A batch ends at each index at which members compare their
  // content, and around a load.
  std::vector<raft::Committed> next_batch();
  // Whether the machine has done all it can with the entries that were passed on.
  [[nodiscard]] bool has_arrived() const {
    return machine_->open_entry().value_or(index()) == passed_on_;
  }
  void note(const raft::Committed& entry, const std::optional<command::Command>& command);
  void on_batch();
  void on_members(const snapshot::AppliedState& now);
  void on_scrub_step(raft::Index at, const command::ScrubStep& step);
  // Notes whether the last entry has replaced the database.
  void look_for_load();
  void restored();
  // Compares the content with that of the members that were at this index before.
  void compare();
  // Stores a file of another member's snapshot.
  Status put_aside(BytesView content, std::optional<command::Replacement>& file);
  void on_taken(const snapshot::SnapshotRecord& record, bool replaced);
  // Makes the last snapshot available to other members.
  void publish(const snapshot::SnapshotRecord& record);
  void finish_helper();

  const raft::RaftId id_;
  SimFileSystem& files_;
  const char* const vfs_;
  SimWorld& world_;
  const snapshot::DatabaseFiles paths_{"/data"};
  const sqlite::Extensions no_extensions_;
  replica::SlowExecutor helper_{true};
  InlineExecutor copier_;
  SilentAlarm alarm_;
  snapshot::SetAside set_aside_;
  replica::AppliedIndex applied_;
  replica::ClusterView view_;
  dedup::ClientSessions outcomes_;
  std::optional<SlotFile> slot_;
  std::unique_ptr<dedup::OutcomeJournal> journal_;
  std::optional<sqlite::ChangeCapture> capture_;
  std::unique_ptr<SimChanges> changes_;
  SimHistory history_{id_, files_, vfs_, world_};
  sqlite::WalVfs wal_vfs_{vfs_};
  std::unique_ptr<execution::Writer> writer_;
  std::unique_ptr<execution::ReaderPool> readers_;
  std::unique_ptr<snapshot::Snapshotter> snapshotter_;
  std::uint64_t drained_ = 0;      // of its snapshots, already in the figures
  std::uint64_t compactions_ = 0;  // likewise
  std::unique_ptr<replica::Machine> machine_;
  std::unique_ptr<replica::Applier> applier_;

  std::deque<raft::Committed> waiting_;
  raft::Index passed_on_;
  bool must_arrive_ = false;  // what was passed on, before anything else
  raft::Index replays_until_;
  TimePoint work_due_{};
  std::optional<std::uint64_t> allocations_left_;
  std::shared_ptr<const SimWorld::Content> staged_;
  std::optional<std::pair<raft::Snapshot, bool>> taken_;
  Status failure_;
  raft::RaftChecker::Digest digest_ = 0;
};

}  // namespace rqlite::simulation
