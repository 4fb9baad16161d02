#pragma once

#include <atomic>
#include <cstdint>

#include "cluster/peer/routes.h"
#include "rqlited/drain.h"
#include "storage/raft/types.h"

namespace rqlite::port {
class Cluster;
}  // namespace rqlite::port

namespace rqlite::replica {
class Store;
}  // namespace rqlite::replica

namespace rqlite::rqlited {

// Lets the voters ask each other whether they are stopping, so that a stopping voter can tell a
// rolling restart from the end of its cluster.
//
// A node enters kDrains before it asks. So of two voters that stop at once, at least one learns
// that the other stops. Thread-safe.
class VoterPoll {
 public:
  // The values are sent to other nodes.
  enum class Phase : std::uint8_t { kServes = 0, kDrains = 1, kDrained = 2 };

  void enter(Phase phase) { phase_ = phase; }
  // Call this with the leader of each status of the Raft core, which may be none.
  void note_leader(raft::RaftId leader);
  // The last leader that this node has known since its start; RaftId(): none.
  [[nodiscard]] raft::RaftId last_leader() const { return raft::RaftId(last_leader_); }

  // *this and `store` must outlive the route.
  void add_route(peer::Routes& routes, replica::Store& store);
  // Blocks, for about a second if a voter does not respond.
  [[nodiscard]] Drain::OtherVoters ask(port::Cluster& cluster, replica::Store& store) const;

 private:
  std::atomic<Phase> phase_{Phase::kServes};
  std::atomic<std::uint64_t> last_leader_{0};
};

}  // namespace rqlite::rqlited
