#pragma once

#include "api/http/local_node.h"
#include "common/base/bytes.h"
#include "common/net/parameters.h"
#include "services/watch/subscription.h"

namespace rqlite::http {

// A live query that runs `request` on this node, and yields what /db/query would answer with these
// parameters. Precondition: the node is open.
watch::Query watched_query(LocalNode& node, Bytes request, const net::Parameters& parameters);

}  // namespace rqlite::http
