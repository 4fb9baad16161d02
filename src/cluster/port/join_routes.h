#pragma once

#include "cluster/peer/routes.h"

namespace rqlite::port {

class Cluster;

// The routes for nodes that are not members yet: to identify this node, to join its cluster, and to
// bootstrap one with it. `cluster` must outlive the port's requests.
void add_join_routes(peer::Routes& routes, Cluster& cluster);

}  // namespace rqlite::port
