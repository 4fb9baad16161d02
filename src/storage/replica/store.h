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
#include "storage/replica/apply/change_sink.h"
#include "storage/replica/apply/machine.h"
#include "storage/replica/consensus.h"
#include "storage/replica/damage.h"
#include "storage/replica/data_directory.h"
#include "storage/replica/database.h"
#include "storage/replica/inbox.h"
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
#include "storage/replica/write.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/set_aside.h"
#include "storage/snapshot/snapshot_record.h"
#include "storage/snapshot/snapshotter.h"
#include "storage/snapshot/wal_watch.h"

namespace rqlite::replica {

// Opens the parts of one node's replicated database, connects them, and closes them.
//
// Opening: the log is replayed while open() still runs, so the callbacks of Options must not use
// the store until it has returned.
// Closing: the parts exist until the store is destroyed. But close() frees the state machine, so
// callers must first stop writing, reading and reporting. They may still use listen(), inbox(),
// view(), consensus(), sessions(), the getters of member(), and the applied index and the outcomes
// of database().
// Threads: any, except for close(). Callbacks run on the store's threads and must not block.
// Failure: a storage error ends the store, and Options::on_failure is called once.
class Store final : private Applier::Listener, private Proposer::Log {
 public:
  struct Options {
    std::string directory;  // absolute; created if missing
    std::string node_id;
    std::string raft_address;  // where other members reach this node
    sqlite::ConnectionSettings connection = {};
    Nanos write_timeout{0};  // as in Resources
    // How long the writes of a limited user may run; 0: no limit. Called from any thread.
    std::function<Nanos(std::string_view user)> time_limit_of;
    // Its memory; null: no limit. Called from any thread, at most ten times a second.
    std::function<std::uint64_t()> memory_bytes;
    std::size_t read_connections_max = 256;
    MemoryBudget* budget = nullptr;  // for reads of large values; null: no limit
    execution::SlowLog slow_log = {};
    snapshot::SnapshotOptions snapshots;
    Maintenance::Options maintenance;
    Consensus::Options consensus;  // except for what the store fills in
    // The operator's settings, shown in the status; 0: the default.
    struct Asked {
      std::chrono::nanoseconds heartbeat_timeout{0};
      std::chrono::nanoseconds election_timeout{0};
      std::chrono::nanoseconds commit_timeout{0};
      std::chrono::nanoseconds snapshot_interval{0};
      std::uint64_t snapshot_threshold = 0;
    };
    Asked asked;
    // Replaces the members that the log specifies; nullopt: no recovery.
    struct Recovery {
      std::vector<RecoveredPeer> peers;
      std::string file;  // as in PeersRecovery::Options
      std::string done_file;
      SkippedRequests skipped = {};
    };
    std::optional<Recovery> recovery;
    // Gets the rows that all entries change; null: nobody wants them. Must outlive the store.
    ChangeSink* changes = nullptr;
    sqlite::ChangeCapture::Options capture = {};  // with `changes`
    snapshot::Observer* observer = nullptr;       // may be null; must outlive the store
    bool is_suspect = false;                      // see Damage
    // Compares the members' databases; null: no scrubs.
    MaintenanceTarget::Work scrub;
    // Whether a node with an empty directory founds a cluster of its own. If not, it waits for
    // ClusterMember::found(), or for a member that adds it to a cluster.
    bool founds = true;
    std::string new_cluster_id = {};  // with `founds`; empty: a random one
    // Whether Raft counts as stopped once this node was removed as the leader.
    bool shuts_down_on_removal = false;
    raft::Transport* transport = nullptr;          // null: there are no other members
    std::uint32_t level_max = command::kLevelMax;  // as in Machine
    // As in Machine. The store then applies nothing any more, and does not call `on_failure`.
    std::function<void(std::uint32_t level)> on_other_level = {};
    std::function<void(const Status&)> on_failure;
    // Called during close(), on another thread, if a statement cannot be interrupted. close() does
    // not return before it ends. The process may exit instead, as in a crash.
    std::function<void()> on_unstoppable;
    // on_members is called with the cluster's id, its secret and the members, by open() and, on the
    // apply thread, when one of them changes. on_status is called on the Raft thread when the role,
    // term or leader changes.
    std::function<void(const std::string&, const std::string&, const Membership&)> on_members;
    std::function<void(const raft::Core::Status&)> on_status;
  };

  // Opens the data directory, or founds a single-node cluster in an empty one, and replays the log
  // in the background. The error says why the node cannot start. `files` and `clock` must outlive
  // the store. `lock` is the directory's lock, if the caller holds it already.
  static Result<std::unique_ptr<Store>> open(
      Options options, FileSystem& files, const Clock& clock,
      std::optional<snapshot::DirectoryLock> lock = std::nullopt);
  ~Store() override;
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  // The parts. Each documents its methods.
  [[nodiscard]] Database& database() { return *database_; }
  [[nodiscard]] ClusterMember& member() { return *member_; }
  [[nodiscard]] DataDirectory& directory() { return *directory_; }
  [[nodiscard]] Inbox& inbox() { return *inbox_; }
  [[nodiscard]] Integrity& integrity() { return *integrity_; }
  [[nodiscard]] ClusterView& view() { return view_; }
  [[nodiscard]] Consensus& consensus() { return *consensus_; }
  [[nodiscard]] snapshot::SetAside& set_aside() { return set_aside_; }
  // Only for the methods that any thread may call.
  [[nodiscard]] dedup::ClientSessions& sessions() { return outcomes_; }

  // These connect this node's write queue to the state machine. BatchSink documents them.
  void listen(BatchListener* listener) {
    if (machine_) machine_->listen(listener);  // a closed store has no results
  }
  [[nodiscard]] std::size_t in_flight_bytes_max() const {
    return machine_->space().in_flight_bytes_max();
  }
  [[nodiscard]] bool is_busy_with_other_writes() const {
    return machine_->writer_time().is_busy_with_other_writes(clock_.now());
  }

  // See WriterTime::of_batches().
  [[nodiscard]] Nanos time_of_batches() const { return machine_->writer_time().of_batches(); }
  // When the leader of an earlier term appended its last write. If this node has applied none since
  // its start, the time of the snapshot from which it started.
  [[nodiscard]] WallTime written_before_term() const {
    const WallTime time = machine_->written_before_term();
    return time != WallTime() ? time : first_snapshot_at_;
  }

  // See Machine::last_change().
  [[nodiscard]] raft::Index last_change() const { return machine_->last_change(); }

  // The request that is being applied, and the same if it has run for too long.
  using Applying = std::optional<execution::RunningRequest::Report>;
  [[nodiscard]] Applying applying() { return writer_->running().report(); }
  [[nodiscard]] Applying stuck_request() { return apply_watch_->stuck(); }

  struct Report {
    raft::Core::Status raft;
    bool stuck;    // this node leads, but no majority stores its entries
    bool stalled;  // entries cannot be stored or applied now, e.g. on a full disk
    raft::Index applied;
    raft::Term applied_term;  // of that entry, or of a slightly earlier one
    // The last applied entry with a command, and the last that could change the database; or a
    // snapshot's index if there was none after it.
    raft::Index last_command;
    raft::Index last_write;
    DataDirectory::LastSnapshot snapshot;
    WallTime applied_at;                       // when `applied` was applied
    WallTime appended_at;                      // when the leader appended it; WallTime(): unknown
    bool resumed;                              // this start continued with existing data
    std::chrono::nanoseconds opening_took;     // of the writing connection
    std::chrono::nanoseconds last_apply_took;  // of one batch
    std::uint64_t proposed;                    // commands that this node handed to consensus
    std::uint64_t proposed_bytes;              // of these
    Reads::Report reads;
    std::uint64_t snapshots_taken;
    std::uint64_t snapshots_blocked;
    std::chrono::nanoseconds longest_snapshot_hold;
    const snapshot::SnapshotCounters* snapshots;  // lives as long as the store
    execution::DatabaseCounts wrote;              // `reads` has what only read
    std::vector<TopList::Entry> most_written;     // tables, with their rows
    execution::ReaderPool::Counts readers;
    // PRAGMA values of the writing connection, sorted by name.
    std::vector<std::pair<std::string, std::string>> writer_settings;
    Maintenance::Report maintenance;
    ClusterView::Report cluster;
    Damage::Report damage;
    bool shut_down = false;  // removed as the leader, and configured to stop then
  };
  [[nodiscard]] Report report();
  [[nodiscard]] const Options& options() const { return options_; }
  [[nodiscard]] const snapshot::DatabaseFiles& paths() const { return paths_; }

  // The node stops: from now on, long requests are interrupted. The next start applies them.
  void begin_stop() {
    apply_watch_->begin_stop();
    applied_.begin_stop();
  }
  // Refuses new requests, finishes accepted ones, takes a last snapshot if anything has changed,
  // and stops. Waits at most `timeout` for the snapshot.
  void close(std::chrono::nanoseconds timeout);

 private:
  // For a store without other members.
  class NoTransport final : public raft::Transport {
   public:
    void send(raft::RaftId, raft::MessageKind, BytesView) override {}
  };

  Store(Options options, FileSystem& files, const Clock& clock);

  Status start();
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
  // Logs a change of leader, and this node's removal.
  void tell_news();

  // Constant after construction.
  const Options options_;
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
  snapshot::WalWatch wal_watch_{files_, paths_, options_.snapshots.wal_bytes_for_reads};
  std::optional<Replacer> replacer_;
  std::optional<Inbox> inbox_;
  std::optional<Integrity> integrity_;
  std::optional<ClusterMember> member_;
  std::optional<DataDirectory> directory_;
  std::optional<Database> database_;
  MaintenanceWork maintenance_work_{*this};
  std::unique_ptr<Maintenance> maintenance_;

  // Files that were set aside may be needed until the log's entries at the start are applied.
  std::atomic<std::uint64_t> log_end_at_start_{UINT64_MAX};
  bool log_was_applied_ = false;  // used by the apply thread only

  std::atomic<bool> takes_wanted_snapshot_{false};
  std::atomic<bool> failed_{false};
  std::atomic<bool> is_closing_{false};
  std::atomic<WallTime> applied_at_{};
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
