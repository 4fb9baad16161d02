#pragma once

#include <cstdint>
#include <memory>

#include "fakes/sim_file_system.h"
#include "simulation/sim_world.h"
#include "storage/replica/propose/deferred_write.h"
#include "storage/replica/propose/proposer.h"
#include "storage/sqlite/budget.h"

namespace rqlite::simulation {

class SimNode;

inline std::unique_ptr<replica::WriteCallback> ignored_outcome() {
  return replica::on_done([](const Status&) {});
}

// The real proposer of a simulated member, for one life.
//
// The simulation's writes are small and take no time. So this class lowers the limits in some of
// the proposer's entries, and the members defer their requests as if they were slow or large. It
// also reports a disk that is ample or short, and now and then full.
class SimProposer final : private replica::Proposer::Log {
 public:
  // All must outlive it.
  SimProposer(SimNode& node, SimWorld& world, SimFileSystem& files);

  [[nodiscard]] replica::Proposer& real() { return proposer_; }
  // Does nothing after a crash. `budget`, unless empty, is that of its first entry.
  void write(replica::DeferredWrite write, const sqlite::Budget& budget = {});
  void cancel_open_write();

 private:
  // Fails the history if the members drop the write although it has reached the leader in time.
  std::unique_ptr<replica::WriteCallback> watch(const command::Origin& origin,
                                                std::unique_ptr<replica::WriteCallback> callback);
  void lower_limits(command::Command& entry);

  void propose(Bytes command, std::unique_ptr<replica::WriteCallback> callback) override;
  void propose_change(raft::ChangeKind kind, raft::RaftId id, Bytes context,
                      std::unique_ptr<replica::WriteCallback> callback,
                      replica::WriteGate::Hold hold) override;
  void run_between(replica::Applier::Job job) override;
  Status stalled() override;
  replica::Resources measure() override;
  std::int64_t growth() override;
  bool is_majority_full() override;
  std::uint64_t majority_free_bytes() override;

  SimNode& node_;
  SimWorld& world_;
  SimFileSystem& files_;
  const bool is_short_of_space_ = world_.random.chance(0.5);
  // With it, the SQL of limited users is long.
  const Nanos user_limit_{world_.random.chance(0.2) ? 100'000 : 0};
  sqlite::Budget next_budget_;
  replica::Proposer proposer_;
};

}  // namespace rqlite::simulation
