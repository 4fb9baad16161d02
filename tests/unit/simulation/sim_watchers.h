#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/net/event_stream.h"
#include "services/watch/groups.h"
#include "simulation/sim_node.h"
#include "simulation/sim_world.h"

namespace rqlite::simulation {

// Clients with a live query for the last row of SimClients, and the real watch::Groups that serve
// them on each member. A client reads at its own pace, and tries any member when its stream ends.
//
// Each event shows a committed state, never older than the client's event before, even if that came
// from another member. The last state arrives in the calm. Only the results of the SQL are judged,
// and not the index that a member claims to have applied.
class SimWatchers {
 public:
  // Both must outlive it.
  SimWatchers(SimWorld& world, const std::vector<std::unique_ptr<SimNode>>& members)
      : world_(world), members_(members) {}

  // Restless clients also leave streams that work.
  void set_restless(bool restless) { restless_ = restless; }
  // What members and clients do in a moment.
  void work();
  // Checks the promises above, at the end. `contents` as for SimClients::judge().
  void judge(const std::vector<std::string>& contents);

 private:
  // What watch::Service is to a real member.
  struct Server {
    std::uint64_t life = 0;                 // of its member
    std::shared_ptr<watch::Groups> groups;  // shared with subscriptions that catch up
    std::optional<watch::Outcome> outcome;  // of a run that has not ended
  };
  struct Event {
    std::int64_t seq = 0;  // of the last row; -1: there is none
    raft::RaftId from;
    std::uint64_t arrived_ms = 0;
  };
  struct Watcher {
    std::shared_ptr<net::EventStream> stream;  // null: not connected
    SimNode* home = nullptr;
    std::uint64_t life = 0;  // of its home
    std::uint64_t acts_at_ms = 0;
    Bytes received;  // of the next event
    std::vector<Event> events;
  };

  void serve(SimNode& node);
  void connect(Watcher& watcher);
  // Takes one slice. Returns whether the stream goes on.
  bool read(Watcher& watcher);

  SimWorld& world_;
  const std::vector<std::unique_ptr<SimNode>>& members_;
  std::map<raft::RaftId, Server> servers_;
  std::array<Watcher, 4> watchers_;
  bool restless_ = false;
};

}  // namespace rqlite::simulation
