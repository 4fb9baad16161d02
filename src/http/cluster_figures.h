#pragma once

#include <optional>
#include <vector>

#include "cluster/cluster.h"
#include "http/metrics.h"
#include "json/json_writer.h"
#include "replica/consensus.h"
#include "replica/membership.h"

namespace rqlite::http {

// The parts of /status, /debug/vars and /metrics about the cluster.

// Adds `mux`, `http.cluster` and the reap timeouts in `store` to /status.
void add_cluster_status(json::JsonTree& tree, cluster::Cluster& cluster);

// Adds the maps `cluster`, `proxy` and `mux` to /debug/vars, and the cluster's counters to `store`.
void add_cluster_counts(CounterMaps& maps, cluster::Cluster& cluster);

// How far the members' logs match this node's. Only a leader knows.
using Matches = std::optional<replica::Consensus::Matches>;

// Adds metrics only for peers in `members`: others have no name yet, or no longer.
void add_peer_metrics(MetricsText& text, const std::vector<peer::RaftTransport::PeerReport>& peers,
                      const replica::Membership& members, raft::Index last, const Matches& matches);
void add_cluster_metrics(MetricsText& text, cluster::Cluster& cluster, replica::Store* store,
                         const Matches& matches);

}  // namespace rqlite::http
