#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "common/base/random.h"
#include "simulation/sim_clients.h"
#include "simulation/sim_node.h"
#include "simulation/sim_world.h"
#include "storage/raft/types.h"

namespace rqlite::simulation {

// The person who operates the cluster: adds, removes, demotes and promotes members, raises a held
// level, loads databases, and compares the members' rows in scrubs.
class SimOperator {
 public:
  // All must outlive it.
  SimOperator(SimWorld& world, const std::vector<std::unique_ptr<SimNode>>& nodes,
              SimClients& clients)
      : world_(world), nodes_(nodes), clients_(clients) {}

  // Does something, or nothing.
  void act(Random& random);
  // Goes on with what must come to an end.
  void finish();
  // Clients hear of it.
  void stop(SimNode& node) { clients_.stopped(node, node.stop()); }

 private:
  void load_backup(SimNode& leader);
  void raise_level(SimNode& leader);
  void change_time_zone(Random& random, SimNode& leader);
  // Switches members off that were removed, as soon as a majority knows that they were.
  void switch_off_removed(SimNode& leader);
  // Counts the changes of roles that have taken effect.
  void count_roles(const SimNode& leader);
  void add_member(SimNode& leader);
  void admit(SimNode& leader, raft::RaftId id);
  // Takes the vote from a member, which is then removed or demoted.
  void remove_member(Random& random, SimNode& leader, bool may_leave);

  SimWorld& world_;
  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  SimClients& clients_;
  // The last entry of the leader that knew of the removal, and its term, by removed member. A
  // majority knows of the removal once that leader has committed a later entry.
  std::map<raft::RaftId, std::pair<raft::Term, raft::Index>> removed_;
  std::set<raft::RaftId> voters_;   // that any leader has had
  std::set<raft::RaftId> demoted_;  // and not promoted since
};

}  // namespace rqlite::simulation
