#pragma once

#include <functional>
#include <string>
#include <vector>

#include "common/base/status.h"
#include "common/net/client.h"

namespace rqlite::peer {

// Asks the nodes at these addresses at once, and fails if one of them runs a release that is too
// old to share a cluster with this one. A node that does not answer passes. Blocks for at most
// two seconds.
Status check_releases_at(net::Client& client, const std::vector<std::string>& addresses,
                         const std::function<bool()>& stop_is_wanted);

}  // namespace rqlite::peer
