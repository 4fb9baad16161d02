#pragma once

#include <optional>
#include <vector>

#include "api/http/metrics.h"
#include "cluster/port/cluster.h"
#include "common/json/json_tree.h"
#include "storage/replica/consensus.h"
#include "storage/replica/membership.h"

namespace rqlite::http {

// The parts of /status, /debug/vars and /metrics about the cluster.

// Adds `mux`, `http.cluster` and the reap timeouts in `store` to /status.
void add_cluster_status(json::JsonTree& tree, port::Cluster& cluster);

// Adds the maps `cluster`, `proxy` and `mux` to /debug/vars, and the cluster's counters to `store`.
void add_cluster_counts(CounterMaps& maps, port::Cluster& cluster);

// How far the members' logs match this node's. Only a leader knows.
using Matches = std::optional<replica::Consensus::Matches>;

// Adds metrics only for peers in `members`: others have no name yet, or no longer.
void add_peer_metrics(MetricsText& text, const std::vector<peer::RaftTransport::PeerReport>& peers,
                      const replica::Membership& members, raft::Index last, const Matches& matches);
void add_cluster_metrics(MetricsText& text, port::Cluster& cluster, replica::Store* store,
                         const Matches& matches);

}  // namespace rqlite::http
