#pragma once

#include "cluster/peer/routes.h"

namespace rqlite::port {

class Cluster;

// The routes for nodes that are not members yet: to identify this node, to join its cluster, and to
// bootstrap one with it. `cluster` must outlive the port's requests.
//
// With Cluster::Options::refuses_strangers, a node needs the login of a user, the cluster's secret,
// or a known address: that of a member, or one that the operator has named. An address counts
// because members send the secret and the data only to the address at which a node has joined.
void add_join_routes(peer::Routes& routes, Cluster& cluster);

}  // namespace rqlite::port
