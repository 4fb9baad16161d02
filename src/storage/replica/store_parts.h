#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/pause.h"
#include "common/base/result.h"
#include "common/base/slot_file.h"
#include "common/base/worker.h"
#include "storage/dedup/client_sessions.h"
#include "storage/dedup/outcome_journal.h"
#include "storage/execution/query.h"
#include "storage/execution/reader_pool.h"
#include "storage/execution/scrub_reader.h"
#include "storage/execution/writer.h"
#include "storage/raft/transport.h"
#include "storage/replica/apply/apply_thread.h"
#include "storage/replica/apply/apply_watch.h"
#include "storage/replica/apply/machine.h"
#include "storage/replica/change_sink.h"
#include "storage/replica/consensus.h"
#include "storage/replica/damage.h"
#include "storage/replica/data_directory.h"
#include "storage/replica/database.h"
#include "storage/replica/inbox.h"
#include "storage/replica/inherited_pragma.h"
#include "storage/replica/integrity.h"
#include "storage/replica/maintenance.h"
#include "storage/replica/members/cluster_member.h"
#include "storage/replica/members/cluster_view.h"
#include "storage/replica/members/membership.h"
#include "storage/replica/propose/proposer.h"
#include "storage/replica/propose/replacer.h"
#include "storage/replica/propose/resource_gauge.h"
#include "storage/replica/propose/resources.h"
#include "storage/replica/reads/applied_index.h"
#include "storage/replica/reads/reads.h"
#include "storage/replica/reads/staleness.h"
#include "storage/replica/recovery/peers_recovery.h"
#include "storage/replica/store.h"
#include "storage/replica/store_options.h"
#include "storage/replica/store_report.h"
#include "storage/replica/time_zone_keeper.h"
#include "storage/replica/write.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/set_aside.h"
#include "storage/snapshot/snapshot_record.h"
#include "storage/snapshot/snapshotter.h"
#include "storage/snapshot/wal_watch.h"
#include "storage/sqlite/files/wal_vfs.h"

namespace rqlite::replica {

// Owns the parts of a store, and passes events between them. store_lifecycle.cc starts and stops
// them. Store documents the threads.
class Store::Parts final : private Applier::Listener, private Proposer::Log {
 public:
  Parts(Store& store, Options options, FileSystem& files, const Clock& clock);

  Status start(std::optional<snapshot::DirectoryLock> held);
  [[nodiscard]] Report report();
  void begin_stop();
  void close(std::chrono::nanoseconds timeout);

 private:
  friend class Store;  // which passes its calls on to the parts

  // For a store without other members.
  class NoTransport final : public raft::Transport {
   public:
    void send(raft::RaftId, raft::MessageKind, BytesView) override {}
  };

  // If the snapshot record is damaged, adds that to the error as its cause.
  [[nodiscard]] Status blame_snapshot_slot(const Status& why) const;
  Status clear_scratch();
  // The body of `watch_thread_`.
  void watch_applying();
  // Waits until a snapshot has all that is applied, unless entries cannot be applied.
  void take_last_snapshot(std::chrono::nanoseconds timeout);
  // Founds a cluster with this node as its only member, if the directory is empty.
  Status found_if_new();
  // Returns the snapshot that the store starts from.
  Result<snapshot::SnapshotRecord> recover();
  // For the connections to the live database.
  [[nodiscard]] sqlite::ConnectionSettings live_connection() const;
  // The steps of start() after the recovery, in their order.
  Status open_writer(const snapshot::SnapshotRecord& record);
  Status open_snapshotter(const snapshot::SnapshotRecord& record);
  void start_applying(const snapshot::SnapshotRecord& record);
  void open_readers();
  Status start_consensus(const snapshot::SnapshotRecord& record) EXCLUDES(mutex_);
  // Makes the parts that need consensus.
  void make_parts(const snapshot::SnapshotRecord& record) REQUIRES(mutex_);
  // Whether start_consensus() has succeeded; waits while it runs. The store's own threads start
  // earlier, so they ask this before they use consensus or any part that needs it.
  [[nodiscard]] bool has_parts() EXCLUDES(mutex_);

  // What one part reports, and others must hear.
  void on_members(const snapshot::AppliedState& applied);
  void on_snapshot(const snapshot::SnapshotRecord& record, bool replaced);
  void on_handover(raft::RaftId to);
  void on_applied(raft::Index index) override;
  void on_status(const raft::Core::Status& status) override;
  void on_look() override;
  void expire_waiting() override;
  void on_snapshot_wanted() override;
  void on_failure(const Status& why) override;
  // Proposer::Log
  void propose(Bytes command, std::unique_ptr<WriteCallback> callback) override;
  void propose_change(raft::ChangeKind kind, raft::RaftId id, Bytes context,
                      std::unique_ptr<WriteCallback> callback, WriteGate::Hold hold) override;
  void run_between(Applier::Job job) override { apply_thread_->run_between(std::move(job)); }
  Status stalled() override { return apply_thread_->stalled(); }
  Resources measure() override { return gauge_->measure(*machine_); }
  std::int64_t growth() override { return machine_->extent().growth; }
  bool is_majority_full() override { return consensus_->is_majority_full(); }
  std::uint64_t majority_free_bytes() override { return consensus_->majority_free_bytes(); }
  // Tells `inherited_pragma_` what the writer has. Runs on the apply thread.
  void look_at_foreign_keys();
  // Passes the cluster's zone on to the reads, and logs it if it is news.
  void follow_time_zone(const TimeZone& zone);
  // Calls `time_zone_keeper_` if this node leads. Runs on the apply thread.
  void look_at_time_zone();
  void propose_time_zone(const TimeZone& zone, std::function<void()> ended);
  // Logs a change of leader, and this node's removal.
  void tell_news();

  // Constant after construction.
  const Options options_;
  Store& store_;
  FileSystem& files_;
  const Clock& clock_;
  const snapshot::DatabaseFiles paths_;
  raft::RaftId raft_id_;
  snapshot::SetAside set_aside_;
  ClusterView view_;

  Mutex mutex_;  // held by start_consensus(), see has_parts()

  // In order of dependency.
  std::optional<snapshot::DirectoryLock> lock_;
  std::optional<ResourceGauge> gauge_;
  std::optional<SlotFile> snapshot_slot_;
  Worker helper_{"store-helper"};
  Worker copier_{"store-copier"};
  NoTransport no_transport_;
  AppliedIndex applied_;
  dedup::ClientSessions outcomes_;
  std::unique_ptr<dedup::OutcomeJournal> journal_;
  std::optional<sqlite::ChangeCapture> capture_;
  sqlite::WalVfs vfs_{options_.connection.base_vfs};
  std::unique_ptr<execution::Writer> writer_;
  std::vector<std::pair<std::string, std::string>> writer_settings_;  // at the start
  std::unique_ptr<snapshot::Snapshotter> snapshotter_;
  std::unique_ptr<Machine> machine_;
  std::unique_ptr<Applier> applier_;
  std::unique_ptr<ApplyThread> apply_thread_;
  std::unique_ptr<ApplyWatch> apply_watch_;
  std::unique_ptr<Consensus> consensus_;
  std::unique_ptr<Proposer> proposer_;
  std::unique_ptr<execution::ReaderPool> readers_;
  std::unique_ptr<execution::ScrubReader> scrub_reader_;
  Damage damage_;
  Staleness staleness_;
  // Used by the apply thread.
  snapshot::WalWatch wal_watch_{files_, paths_};
  std::optional<Replacer> replacer_;
  std::optional<Inbox> inbox_;
  std::optional<Integrity> integrity_;
  std::optional<ClusterMember> member_;
  std::optional<DataDirectory> directory_;
  std::optional<Database> database_;
  std::optional<InheritedPragma> inherited_pragma_;
  TimeZoneKeeper time_zone_keeper_{options_.time_zone,
                                   std::bind_front(&Parts::propose_time_zone, this), clock_};
  MaintenanceWork maintenance_work_{store_};
  std::unique_ptr<Maintenance> maintenance_;

  // Files that were set aside may be needed until the log's entries at the start are applied.
  std::atomic<std::uint64_t> log_end_at_start_{UINT64_MAX};
  bool log_was_applied_ = false;  // used by the apply thread only

  std::atomic<bool> takes_wanted_snapshot_{false};
  std::atomic<bool> failed_{false};
  std::atomic<bool> is_closing_{false};
  std::atomic<WallTime> applied_at_{};
  std::atomic<WallTime> changed_at_{};
  raft::Index last_change_;  // at that time; used by the thread that applies
  std::atomic<std::uint64_t> applied_term_{0};
  std::atomic<WallTime> appended_at_{};
  WallTime first_snapshot_at_;                // constant once it is open
  bool resumed_ = false;                      // constant once it is open
  std::chrono::nanoseconds opening_took_{0};  // constant once it is open
  std::atomic<bool> writer_foreign_keys_{false};

  Pause watch_pause_{clock_};
  Thread watch_thread_;
};

}  // namespace rqlite::replica
