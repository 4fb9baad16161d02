#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "fakes/sim_file_system.h"
#include "fakes/sim_vfs.h"
#include "raft/log_model.h"
#include "raft/sim_log.h"
#include "raft/sim_network.h"
#include "simulation/other_program.h"
#include "simulation/sim_api.h"
#include "simulation/sim_calls.h"
#include "simulation/sim_database.h"
#include "simulation/sim_host.h"
#include "simulation/sim_loader.h"
#include "simulation/sim_proposer.h"
#include "storage/execution/query.h"
#include "storage/raft/driver.h"
#include "storage/raft/lease.h"
#include "storage/raft/members.h"
#include "storage/replica/reads/reads.h"

namespace rqlite::simulation {

// A simulated member with everything below HTTP but its threads: driver, core, log, state machine,
// proposer, reads, write queue, proxy and transactions, on a disk in memory that survives crashes.
// It runs from start() to its next crash or stop.
class SimNode final : public raft::Transport, private replica::Reads::Log {
 public:
  // `founded` is its first snapshot: the founding members, or nothing. `world` must outlive it.
  SimNode(raft::RaftId id, SimWorld& world, snapshot::SnapshotRecord founded);
  ~SimNode() override;

  enum class State : std::uint8_t { kNew, kMember, kRetired };
  [[nodiscard]] State state() const { return state_; }
  void joined();
  // It was removed, and never runs again.
  void retire();
  // Whether it should run.
  [[nodiscard]] bool is_in_use() const { return life_ > 0 && state_ != State::kRetired; }

  // Starts from what is on disk. Any failure ends in a crash and a later start.
  void start();
  void crash();
  // Tells its clients before it ends. Returns what it knows of queued writes.
  queue::WriteQueue::Left stop();
  // Its threads stand still for so long, and messages wait for it. A read that comes meanwhile runs
  // as if the pause had just ended, before the Raft thread's turn.
  void pause(std::uint64_t ms);
  [[nodiscard]] bool runs() const { return runs_; }
  // Whether a power cut may have taken a write from the spool that was accepted at this time.
  [[nodiscard]] bool may_have_lost(std::uint64_t accepted_ms) const;

  // Causes disk failures, until the member crashes or its disk is mended.
  void fail_soon(Random& random);
  void fill_disk(Random& random);
  // Another program opens the database for a while.
  void open_elsewhere(Random& random);
  void mend_disk();
  [[nodiscard]] bool has_full_disk() const { return full_; }
  // A restless member may die while it starts, and is likely to die during a snapshot.
  void set_restless(bool restless) { restless_ = restless; }

  // Events; each takes effect with the next settle(). Precondition: it runs.
  void deliver(const raft::Parcel& parcel) { inbox_.push_back(parcel); }
  void report(const raft::SnapshotReport& report);
  [[nodiscard]] SimProposer& proposer() { return *proposer_; }
  [[nodiscard]] raft::Driver& driver();
  // Reads whether the write `seq` is there, which began at `begun_ms` and was acknowledged.
  void read(execution::Level level, std::uint64_t seq, std::uint64_t begun_ms);
  void confirm_read(std::unique_ptr<raft::Read> read) { driver().read(std::move(read)); }
  // What an operator does through this member, as far as it leads.
  void change_members(raft::ChangeKind kind, raft::RaftId id);
  void load(const Bytes& file, bool is_awaited) { loader_->begin(file, is_awaited); }
  void scrub(std::uint64_t bytes);
  void put_barrier();
  // Does what is due. Crashes the member if its disk failed.
  void settle();

  [[nodiscard]] raft::RaftId id() const { return id_; }
  [[nodiscard]] std::uint64_t life() const { return life_; }
  [[nodiscard]] bool leads() const;
  // Whether a leader counts it among the members.
  [[nodiscard]] bool is_member() const;
  [[nodiscard]] raft::Core::Status status() const { return driver_->status(); }
  [[nodiscard]] bool is_majority_full() const { return runs() && driver_->is_majority_full(); }
  [[nodiscard]] const raft::Members& members() const { return driver_->members(); }
  // Whether this leader knows that the member `id` lacks only the last entries, if any.
  [[nodiscard]] bool has_nearly_all(raft::RaftId id) const;
  [[nodiscard]] SimDatabase& database() { return *database_; }
  [[nodiscard]] SimCalls& calls() { return *calls_; }
  [[nodiscard]] SimApi& api() { return *api_; }
  [[nodiscard]] replica::Reads& reads() { return *reads_; }
  // Precondition: the cluster has transactions.
  [[nodiscard]] SimHost& transactions() { return *host_; }

  void send(raft::RaftId to, raft::MessageKind kind, BytesView message) override;

 private:
  Status open();
  Status open_api();
  void close();
  void take_in(const raft::Parcel& parcel);
  void round();
  // Tells the API if there is another leader.
  void tell_leader();
  // The driver, the database or the start failed with `why`. This is a violation unless it was
  // simulated.
  void died_of(const Status& why);

  void confirm(std::vector<std::unique_ptr<raft::Read>> reads) override;
  void put_barrier(std::unique_ptr<replica::WriteCallback> callback) override;
  bool lags_by_more_than(Nanos, raft::Index) override { return false; }
  bool is_stalled() override { return false; }
  bool has_lease(Nanos grace) override { return lease_->holds(grace); }
  raft::Term applied_term() override { return {}; }

  const raft::RaftId id_;
  SimWorld& world_;
  const snapshot::SnapshotRecord founded_;
  SimFileSystem files_;
  SimVfs vfs_{files_};
  InlineExecutor executor_;
  raft::LogModel model_;

  State state_;
  std::uint64_t life_ = 0;
  bool runs_ = false;
  std::uint64_t next_tick_ms_ = 0;
  std::uint64_t paused_until_ms_ = 0;
  // When the spool last had its turn. It syncs nothing during a pause.
  std::uint64_t spooled_at_ms_ = 0;
  std::uint64_t dies_at_ms_ = 0;  // 0: not planned
  Status spool_failure_;
  // A killed process may have left writes from this time on unsynced.
  std::uint64_t unsynced_from_ms_ = UINT64_MAX;
  std::vector<std::pair<std::uint64_t, std::uint64_t>> power_cuts_;  // from that time to the cut
  bool restless_ = false;
  bool full_ = false;
  bool busy_ = false;  // something happened since the last round
  std::optional<OtherProgram> other_program_;
  std::uint64_t closes_at_ms_ = 0;  // the other program
  std::vector<raft::Parcel> inbox_;
  std::vector<std::function<void(raft::Driver&)>> log_reads_;  // results for the driver
  std::deque<std::move_only_function<void()>> posted_;         // on the threads of clients
  raft::Index to_report_;  // applied, and not yet told to the driver

  std::unique_ptr<SimDatabase> database_;
  std::unique_ptr<replica::Reads> reads_;
  raft::SimLog log_;
  std::optional<raft::Lease> lease_;
  std::unique_ptr<raft::Driver> driver_;
  std::unique_ptr<SimProposer> proposer_;
  std::unique_ptr<SimCalls> calls_;
  std::unique_ptr<SimApi> api_;
  std::unique_ptr<SimHost> host_;
  std::unique_ptr<SimLoader> loader_;
  std::optional<raft::RaftId> leader_;  // that the API knows
};

// The leader of the latest term; null if there is none.
SimNode* leader_of(const std::vector<std::unique_ptr<SimNode>>& nodes);

}  // namespace rqlite::simulation
