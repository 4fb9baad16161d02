#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "api/http/metrics.h"
#include "cluster/discovery/address_lookup.h"
#include "common/json/json_tree.h"
#include "common/net/message.h"

namespace rqlite::http {

// The section `disco` of `/status`.
json::JsonTree disco_status(const discovery::DiscoReport& report);

// GET /status: the state of the node, as one JSON object with sorted keys.
void status(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// GET /readyz: whether the node can serve, with one line for each part that can, up to the first
// that cannot.
void readiness(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
