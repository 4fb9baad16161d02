#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cluster/peer/peer_protocol.h"
#include "common/base/status.h"
#include "common/net/client.h"

namespace rqlite::peer {

// Asks the nodes at these addresses at once who they are. Nullopt for a node that does not say.
// Blocks for at most two seconds.
std::vector<std::optional<NodeIdentity>> identities_at(net::Client& client,
                                                       const std::vector<std::string>& addresses,
                                                       const std::function<bool()>& stop_is_wanted);

// Fails if one of these nodes runs a release that is too old to share a cluster with this one. A
// node that does not answer passes. Blocks as identities_at() does.
Status check_releases_at(net::Client& client, const std::vector<std::string>& addresses,
                         const std::function<bool()>& stop_is_wanted);

}  // namespace rqlite::peer
