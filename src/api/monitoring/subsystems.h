#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/monitoring/disk_usage.h"
#include "api/monitoring/writers.h"
#include "cluster/discovery/address_lookup.h"
#include "cluster/port/cluster.h"
#include "common/base/memory_budget.h"
#include "common/net/server.h"
#include "common/net/tls_context.h"
#include "services/queue/write_queue.h"
#include "services/scrub/scrubber.h"
#include "services/transactions/host.h"
#include "services/watch/groups.h"
#include "storage/replica/store.h"

// What each subsystem shows in /status (`*_status`), /metrics (`*_metrics`) and /debug/vars
// (`*_counts`). All functions are thread-safe.
namespace rqlite::monitoring {

// store.cc. The counters are those of `store`, `db`, `snapshot` and `proto`.
void add_store_status(JsonTree& tree, replica::Store& store, const DiskUsage& usage);
void add_store_metrics(MetricsText& text, replica::Store& store);
void add_disk_metrics(MetricsText& text, const DiskUsage& disk);
void add_store_counts(CounterMaps& maps, replica::Store& store);
// Those of `raft` and `store.files`.
void add_store_gauges(CounterMaps& maps, replica::Store& store, const DiskUsage& usage);
// The Raft state, such as "Leader".
std::string_view role_of(replica::Store& store);

// cluster.cc. The status is `mux`, `http.cluster` and the reap timeouts in `store`.
void add_cluster_status(JsonTree& tree, port::Cluster& cluster);
void add_cluster_counts(CounterMaps& maps, port::Cluster& cluster);
// How far the members' logs match this node's. Only a leader knows.
using Matches = std::optional<replica::Consensus::Matches>;
// Adds metrics only for peers in `members`: others have no name yet, or no longer.
void add_peer_metrics(MetricsText& text, const std::vector<peer::RaftTransport::PeerReport>& peers,
                      const replica::Membership& members, raft::Index last, const Matches& matches);
void add_cluster_metrics(MetricsText& text, port::Cluster& cluster, replica::Store* store,
                         const Matches& matches);

// queue.cc. `/db/queue` and `/status` share the statistics.
JsonTree queue_statistics(const queue::Report& report, const queue::Batcher::Limits& limits);
JsonTree queue_status(const queue::Report& report, const queue::Batcher::Limits& limits);
void add_queue_metrics(MetricsText& text, queue::WriteQueue& queue);
void add_queue_counts(CounterMaps& maps, const queue::Report& report);
void add_queue_gauges(CounterMaps& maps, const queue::Report& report);

// watch.cc
void add_watch_metrics(MetricsText& text, const watch::Groups::Report& report);

// transactions.cc: those that run on this node. `kept_bytes` is the size of their saved pages.
JsonTree transactions_status(const transactions::Host::Report& report, std::uint64_t kept_bytes);
void add_transaction_metrics(MetricsText& text, const transactions::Host::Report& report,
                             std::uint64_t kept_bytes);

// scrub.cc: the scrubs that this node led, and divergence found in its own database.
void add_findings(JsonTree& tree, const scrub::Scrubber::Report& report);
JsonTree scrub_status(const replica::Damage::Report& damage, scrub::Scrubber& scrubber);
void add_damage_metrics(MetricsText& text, const replica::Damage::Report& damage);

// clients.cc: the client port, and the memory of large requests and results.
void add_client_metrics(MetricsText& text, const net::Server::Report& port,
                        const MemoryBudget::Report& memory);

// tls.cc. `tls` is null without TLS. `who` names the other side in the help texts: "clients".
void add_tls_status(JsonTree& tree, const net::TlsContext* tls);
void add_tls_metrics(MetricsText& text, const std::string& prefix, const std::string& who,
                     const net::TlsContext& tls);

// discovery.cc.
JsonTree disco_status(const discovery::DiscoReport& report);

}  // namespace rqlite::monitoring
