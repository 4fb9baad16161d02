#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <numeric>
#include <utility>

#include "api/monitoring/subsystems.h"
#include "common/base/duration.h"

namespace rqlite::monitoring {
namespace {

using forwarding::RequestKind;
using port::Cluster;
using Peer = peer::RaftTransport::PeerReport;

// In the order of forwarding::RequestKind.
constexpr std::array<std::string_view, forwarding::kRequestKinds> kKinds = {
    "execute", "query",    "request", "backup", "load",
    "remove",  "stepdown", "promote", "demote", "other"};

template <typename Of>
std::uint64_t sum_of(const std::vector<net::ClientReport>& connections, Of of) {
  return std::accumulate(
      connections.begin(), connections.end(), std::uint64_t{0},
      [of](std::uint64_t sum, const net::ClientReport& each) { return sum + each.*of; });
}

std::uint64_t tls_sessions(const Cluster& cluster) {
  const net::TlsContext* tls = cluster.options().port.tls;
  return tls == nullptr ? 0 : tls->report().sessions;
}

Counts cluster_counts(Cluster& cluster, const Cluster::Report& report) {
  const port::Counters& counters = cluster.counters();
  const forwarding::CountByKind& received = counters.received;
  const forwarding::CountByKind& retries = counters.proxy.retries;
  return {
      {"num_get_node_api_req", counters.meta_requests},
      {"num_get_node_api_resp", counters.meta_answers},
      {"num_get_node_api_req_local", counters.meta_local},
      {"num_get_node_api_req_retries", counters.meta_retries},
      {"num_execute_req", received[RequestKind::kExecute]},
      {"num_query_req", received[RequestKind::kQuery]},
      {"num_request_req", received[RequestKind::kRequest]},
      {"num_backup_req", received[RequestKind::kBackup]},
      {"num_load_req", received[RequestKind::kLoad]},
      {"num_remove_node_req", received[RequestKind::kRemoveNode]},
      {"num_stepdown_req", received[RequestKind::kStepdown]},
      {"num_promote_node_req", received[RequestKind::kPromote]},
      {"num_demote_node_req", received[RequestKind::kDemote]},
      {"num_unauthorized_req", counters.unauthorized},
      {"num_request_too_large", counters.too_large},
      {"num_notify_req", counters.notifications},
      {"num_join_req", counters.join_requests},
      {"num_conn_rejected", report.port.turned_away},
      {"num_client_retries", retries.sum() + counters.meta_retries},
      {"num_client_load_retries", retries[RequestKind::kLoad]},
      {"num_client_execute_retries", retries[RequestKind::kExecute]},
      {"num_client_query_retries", retries[RequestKind::kQuery]},
      {"num_client_request_retries", retries[RequestKind::kRequest]},
      {"num_client_read_timeouts",
       sum_of(report.connections, &net::ClientReport::receive_timeouts)},
      {"num_client_write_timeouts", sum_of(report.connections, &net::ClientReport::send_timeouts)},
      {"num_client_force_new_conn", sum_of(report.connections, &net::ClientReport::fresh)},
  };
}

Counts proxy_counts(const forwarding::Counters& counters) {
  const auto& [forwarded, failed, retries] = counters;
  return {
      {"remote_executions", forwarded[RequestKind::kExecute]},
      {"remote_executions_failed", failed[RequestKind::kExecute]},
      {"remote_queries", forwarded[RequestKind::kQuery]},
      {"remote_queries_failed", failed[RequestKind::kQuery]},
      {"remote_requests", forwarded[RequestKind::kRequest]},
      {"remote_requests_failed", failed[RequestKind::kRequest]},
      {"remote_backups", forwarded[RequestKind::kBackup]},
      {"remote_loads", forwarded[RequestKind::kLoad]},
      {"remote_remove_node", forwarded[RequestKind::kRemoveNode]},
      {"remote_stepdowns", forwarded[RequestKind::kStepdown]},
      {"remote_promote_node", forwarded[RequestKind::kPromote]},
      {"remote_demote_node", forwarded[RequestKind::kDemote]},
  };
}

// Escapes the value of a label.
std::string escaped(std::string_view value) {
  std::string text;
  for (const char c : value) {
    if (c == '\n') {
      text += "\\n";
      continue;
    }
    if (c == '\\' || c == '"') text += '\\';
    text += c;
  }
  return text;
}

// Writes metrics with one sample for each peer that has a value.
class PeerMetrics {
 public:
  PeerMetrics(MetricsText& text, const std::vector<Peer>& peers, const replica::Membership& members)
      : text_(text) {
    for (const Peer& peer : peers) {
      const replica::Membership::Entry* entry = members.find(peer.id);
      if (entry == nullptr) continue;
      peers_.emplace_back(&peer, "node=\"" + escaped(entry->member.node_id) + "\"");
    }
  }

  void counter(std::string_view name, std::string_view help, std::uint64_t Peer::* of_peer) {
    if (peers_.empty()) return;
    text_.counter(name, help);
    for (const auto& [peer, label] : peers_) text_.sample(peer->*of_peer, label);
  }
  using Value = std::function<std::optional<MetricsText::Value>(const Peer&)>;
  void gauge(std::string_view name, std::string_view help, const Value& value) {
    bool begun = false;
    for (const auto& [peer, label] : peers_) {
      const std::optional<MetricsText::Value> known = value(*peer);
      if (!known) continue;
      if (!std::exchange(begun, true)) text_.gauge(name, help);
      text_.sample(*known, label);
    }
  }

 private:
  MetricsText& text_;
  std::vector<std::pair<const Peer*, std::string>> peers_;
};

void add_transfers(MetricsText& text, const Cluster::Report& report) {
  const auto& [out, in] = std::pair(report.snapshots_out, report.snapshots_in);
  const std::string to = "direction=\"out\"";
  const std::string from = "direction=\"in\"";
  text.gauge("rqlite_snapshot_transfers_running", "Snapshot transfers in progress.");
  text.sample(out.running, to);
  text.sample(in.running ? 1 : 0, from);
  text.counter("rqlite_snapshot_transfers_total",
               "Snapshot transfers to or from other members, by outcome.");
  text.sample(out.arrived, to + ",result=\"done\"");
  text.sample(out.failed, to + ",result=\"failed\"");
  text.sample(in.arrived, from + ",result=\"done\"");
  text.sample(in.failed, from + ",result=\"failed\"");
  text.counter("rqlite_snapshot_transfer_bytes_total",
               "Snapshot bytes sent to or received from other members.");
  text.sample(out.bytes, to);
  text.sample(in.bytes, from);
}

void add_forwarded(MetricsText& text, const port::Counters& counters) {
  const auto for_each = [&](const forwarding::CountByKind& counts) {
    for (std::size_t i = 0; i < kKinds.size(); i++) {
      text.sample(counts[static_cast<RequestKind>(i)], fmt::format("kind=\"{}\"", kKinds[i]));
    }
  };
  text.counter("rqlite_forwarded_requests_total",
               "Client requests that this node forwarded to the leader.");
  for_each(counters.proxy.forwarded);
  text.counter("rqlite_forwarded_failures_total",
               "Forwarded requests for which the leader was unreachable or did not respond.");
  for_each(counters.proxy.failed);
  text.counter("rqlite_received_forwards_total",
               "Client requests that other nodes forwarded to this node.");
  for_each(counters.received);
}

}  // namespace

void add_cluster_status(JsonTree& tree, Cluster& cluster) {
  const Cluster::Options& options = cluster.options();
  JsonTree& mux = tree["mux"];
  mux["addr"] = cluster.address();
  mux["handlers"] = "HTTP/1.1";  // the only protocol
  mux["timeout"] = format_duration(options.port.limits.idle_timeout);
  mux["tls"] = options.port.tls != nullptr ? "enabled" : "disabled";

  JsonTree& client = tree["http"]["cluster"];
  client["local_node_addr"] = options.raft_address;
  client["timeout"] = format_duration(forwarding::RetryPolicy::Terms().timeout);
  for (const net::ClientReport& each : cluster.client().report()) {
    JsonTree& pool = client["conn_pool_stats"][each.address];
    pool["idle"] = each.idle;
    pool["max_open_connections"] = options.client.idle_connections_max;
    pool["open_connections"] = each.open;
  }

  JsonTree& store = tree["store"];
  store["reap_timeout"] = format_duration(options.members.reap_voters_after);
  store["reap_read_only_timeout"] = format_duration(options.members.reap_readers_after);
}

void add_cluster_counts(CounterMaps& maps, Cluster& cluster) {
  const Cluster::Report report = cluster.report();
  const port::Counters& counters = cluster.counters();
  put(maps["cluster"], cluster_counts(cluster, report));
  put(maps["proxy"], proxy_counts(counters.proxy));
  put(maps["mux"], {{"num_connections_handled", report.port.taken},
                    {"num_tls_cert_fetched", tls_sessions(cluster)},
                    {"num_unregistered_handlers", counters.unknown_routes}});
  put(maps["store"], {{"num_joins", counters.membership.joins},
                      {"num_ignored_joins", counters.membership.ignored_joins},
                      {"num_rejected_joins", counters.membership.rejected_joins},
                      {"num_promotes", counters.membership.promotes},
                      {"num_demotes", counters.membership.demotes},
                      {"num_ignored_promotes", counters.membership.ignored_promotes},
                      {"num_ignored_demotes", counters.membership.ignored_demotes},
                      {"num_removed_before_joins", counters.membership.removed_before_joins},
                      {"nodes_reaped_ok", counters.membership.reaped},
                      {"nodes_reaped_failed", counters.membership.failed_reaps},
                      {"failed_heartbeat_observed", counters.failed_heartbeats},
                      {"num_restores", report.snapshots_in.arrived},
                      {"num_restores_failed", report.snapshots_in.failed}});
}

void add_peer_metrics(MetricsText& text, const std::vector<Peer>& peers,
                      const replica::Membership& members, raft::Index last,
                      const Matches& matches) {
  PeerMetrics metrics(text, peers, members);
  metrics.gauge("rqlite_peer_connected", "1 if there is a stream to the member.",
                [](const Peer& peer) { return peer.connected ? 1 : 0; });
  metrics.gauge("rqlite_peer_lag_entries",
                "Entries of this leader's log that the member has not acknowledged.",
                [&](const Peer& peer) -> std::optional<MetricsText::Value> {
                  if (!matches) return std::nullopt;
                  for (const auto& [id, matched] : *matches) {
                    if (id == peer.id) return last.value() - std::min(last, matched).value();
                  }
                  return std::nullopt;
                });
  metrics.gauge("rqlite_peer_round_trip_seconds",
                "Recent round-trip time to the member, as measured by the operating system.",
                [](const Peer& peer) { return peer.round_trip; });
  metrics.gauge("rqlite_peer_last_contact_seconds",
                "Time since the last Raft message from the member.",
                [](const Peer& peer) -> std::optional<MetricsText::Value> {
                  if (peer.heard_at == TimePoint()) return std::nullopt;
                  return std::chrono::steady_clock::now() - peer.heard_at;
                });
  metrics.counter("rqlite_peer_sent_bytes_total", "Bytes of messages sent to the member.",
                  &Peer::sent_bytes);
  metrics.counter("rqlite_peer_sent_messages_total", "Messages sent to the member.", &Peer::sent);
  metrics.counter("rqlite_peer_lost_messages_total",
                  "Messages that this node failed to send to the member.", &Peer::lost);
  metrics.counter("rqlite_peer_received_messages_total", "Messages received from the member.",
                  &Peer::received);
  metrics.counter("rqlite_peer_connects_total",
                  "Times that this node started a stream to the member.", &Peer::connects);
}

void add_cluster_metrics(MetricsText& text, Cluster& cluster, replica::Store* store,
                         const Matches& matches) {
  const Cluster::Report report = cluster.report();
  text.gauge("rqlite_peer_port_connections", "Open connections from other nodes.",
             report.port.connections);
  text.counter("rqlite_peer_port_turned_away_total",
               "Connections from other nodes closed at the connection limit.",
               report.port.turned_away);
  text.counter("rqlite_raft_failed_heartbeats_total",
               "Messages that this node, as leader, failed to send to a member.",
               cluster.counters().failed_heartbeats);
  add_forwarded(text, cluster.counters());
  if (store == nullptr) return;
  const raft::Index last = store->report().raft.last;
  add_transfers(text, report);
  add_peer_metrics(text, report.peers, store->member().membership(), last, matches);
}

}  // namespace rqlite::monitoring
