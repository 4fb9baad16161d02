#pragma once

#include <functional>
#include <memory>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// Calls `then` once this node has applied the entry that the parameter `after` names. Responds
// instead if that is no index of this cluster, or if the entry is not applied in time. `then` runs
// on the connection's thread.
void read_after_index(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply,
                      std::function<void(net::Request&)> then);

}  // namespace rqlite::http
