#pragma once

#include <functional>
#include <string>
#include <vector>

#include "common/net/client.h"

namespace rqlite::rqlited {

// What a node says about the leader of a cluster.
enum class LeaderNews {
  kNothing,  // it does not answer, is of another cluster, or has just been started
  kNone,     // it is a member, and knows no leader
  kLeader,   // it leads, or knows who does
};

// Asks the nodes at these addresses at once. Blocks for at most two seconds.
std::vector<LeaderNews> ask_for_leader(net::Client& client,
                                       const std::vector<std::string>& addresses,
                                       const std::string& cluster_id,
                                       const std::function<bool()>& stop_is_wanted);

}  // namespace rqlite::rqlited
