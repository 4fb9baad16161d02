#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "fakes/random_statements.h"
#include "simulation/shorter_history.h"
#include "simulation/sim_clients.h"
#include "simulation/sim_jobs.h"
#include "simulation/sim_node.h"
#include "simulation/sim_operator.h"
#include "simulation/sim_storm.h"
#include "simulation/sim_tellers.h"
#include "simulation/sim_watchers.h"
#include "simulation/sim_world.h"

namespace rqlite::simulation {

// The history of a cluster: it is founded, perhaps to begin with a backup. Then comes a storm in
// which everything that can fail does, while clients write and read and an operator changes the
// cluster, and then a calm in which it must recover. At last, the clients work without faults. One
// thread, simulated time, disks and network; everything follows from the seed.
//
// Promises: those of SimClients, SimTellers, SimWatchers, SimJobs and SimWaits; a linearizable read
// finds what was acknowledged before it; members with the same entries have the same content.
class SimCluster {
 public:
  // kAnything: clients also send random statements, with long results that are kept for repeated
  // requests. kTransactions: few inserts, and every fourth history has random statements.
  enum class Load { kInserts, kAnything, kTransactions };
  // `left_out` must outlive it.
  SimCluster(std::uint64_t seed, Load load, const LeftOut& left_out);

  // Runs the history. Returns the first broken promise; empty if there is none.
  std::string run();
  // Afterwards: all faults, and the last log entries.
  [[nodiscard]] std::string story() const;
  // Likewise. Equal histories have equal numbers.
  [[nodiscard]] std::uint64_t digest() { return world_.random.next(); }
  [[nodiscard]] const SimWorld::Figures& figures() const { return world_.figures; }
  [[nodiscard]] const SimWaits& waits() const { return world_.waits; }

 private:
  [[nodiscard]] bool ok() const { return world_.checker.breach().empty(); }
  SimNode& any() { return *nodes_[world_.random.below(nodes_.size())]; }

  void create_tables();
  void storm();
  void calm();
  void work_without_faults();
  // Lets `ms` pass, or less after a broken promise.
  void advance(std::uint64_t ms);
  void read();
  void write_anything();
  void propose(SimNode& to, const replica::TestEntry& entry,
               std::unique_ptr<replica::WriteCallback> then);
  // Compares the members, and their rows with what the clients know.
  void judge();

  SimWorld world_;
  replica::RandomStatements statements_;
  const bool writes_anything_;
  const bool has_jobs_;  // not always, because their entries would hide a member that waits for one
  std::vector<std::unique_ptr<SimNode>> nodes_;
  SimClients clients_{world_, nodes_};
  SimTellers tellers_{world_, nodes_};
  SimWatchers watchers_{world_, nodes_};
  SimJobs jobs_{world_, nodes_};
  SimOperator operator_{world_, nodes_, clients_};
  SimStorm storm_;
};

}  // namespace rqlite::simulation
