#include "api/http/status.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "api/http/activity.h"
#include "api/http/cluster_figures.h"
#include "api/http/membership.h"
#include "api/http/queue_state.h"
#include "api/http/transaction.h"
#include "cluster/port/cluster.h"
#include "common/base/duration.h"
#include "common/base/file_system.h"
#include "common/base/secrets.h"
#include "common/json/dates.h"
#include "common/json/json_tree.h"
#include "services/queue/write_queue.h"
#include "storage/replica/store.h"
#include "storage/sqlite/extensions.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::http {

using json::JsonTree;

namespace {

std::string_view role_name(raft::Role role) {
  switch (role) {
    case raft::Role::kFollower:
      return "Follower";
    case raft::Role::kPreCandidate:
    case raft::Role::kCandidate:
      return "Candidate";
    case raft::Role::kLeader:
      return "Leader";
  }
  return "";
}

JsonTree list_of(const std::vector<std::string>& texts) {
  std::vector<JsonTree> list;
  for (const std::string& text : texts) list.push_back(JsonTree::text(text));
  return JsonTree::array(std::move(list));
}

// The time since this node last heard from the leader; 0 if it leads itself.
JsonTree last_contact(const replica::Store::Report& report) {
  if (report.raft.role == raft::Role::kLeader) return JsonTree::number(0);
  if (!report.cluster.leader_heard_at) return JsonTree::text("never");
  return JsonTree::text(
      format_duration(std::chrono::steady_clock::now() - *report.cluster.leader_heard_at));
}

// The number of other voters; 0 if this node is not a voter.
std::size_t peers_of(const replica::Membership& membership, raft::RaftId self) {
  const replica::Membership::Entry* entry = membership.find(self);
  return entry == nullptr || !entry->votes ? 0 : membership.voters() - 1;
}

// All members and their addresses, in the one-line format that users know.
std::string configuration(const replica::Store::Report& report) {
  std::string text;
  for (const auto& [node_id, id] : report.cluster.membership.by_node_id()) {
    const replica::Membership::Entry& entry = *report.cluster.membership.find(id);
    text += text.empty() ? "" : " ";
    text += std::string("{Suffrage:") + (entry.votes ? "Voter" : "Nonvoter") + " ID:" + node_id +
            " Address:" + entry.member.raft_address + "}";
  }
  return "[" + text + "]";
}

JsonTree raft_status(const replica::Store::Report& report, raft::RaftId self) {
  JsonTree raft;
  raft["state"] = JsonTree::text(report.shut_down ? "Shutdown" : role_name(report.raft.role));
  raft["term"] = JsonTree::number(report.raft.term.value());
  raft["commit_index"] = JsonTree::number(report.raft.commit.value());
  raft["applied_index"] = JsonTree::number(report.applied.value());
  raft["last_log_index"] = JsonTree::number(report.raft.last.value());
  raft["last_log_term"] = JsonTree::number(report.raft.last_term.value());
  raft["last_snapshot_index"] = JsonTree::number(report.snapshot_index.value());
  raft["last_snapshot_term"] = JsonTree::number(report.snapshot_term.value());
  raft["last_contact"] = last_contact(report);
  raft["latest_configuration"] = JsonTree::text(configuration(report));
  raft["latest_configuration_index"] = JsonTree::number(report.cluster.members_index.value());
  // As clients expect; the nodes use another protocol.
  raft["protocol_version"] = JsonTree::number(3);
  raft["protocol_version_min"] = JsonTree::number(0);
  raft["protocol_version_max"] = JsonTree::number(3);
  raft["snapshot_version_min"] = JsonTree::number(0);
  raft["snapshot_version_max"] = JsonTree::number(1);
  raft["num_peers"] = JsonTree::number(peers_of(report.cluster.membership, self));
  const replica::Membership::Entry* entry = report.cluster.membership.find(self);
  raft["voter"] = JsonTree::boolean(entry != nullptr && entry->votes);
  raft["fsm_pending"] = JsonTree::number(report.raft.commit.value() -
                                         std::min(report.raft.commit, report.applied).value());
  return raft;
}

std::string_view log_level_name(raft::LogLevel level) {
  switch (level) {
    case raft::LogLevel::kError:
      return "ERROR";
    case raft::LogLevel::kWarn:
      return "WARN";
    case raft::LogLevel::kInfo:
      return "INFO";
    case raft::LogLevel::kDebug:
      return "DEBUG";
  }
  return "";
}

// The Raft settings in effect.
JsonTree raft_config(const replica::Store::Options& options) {
  const replica::Consensus::Options& consensus = options.consensus;
  const auto time = [](std::chrono::nanoseconds value) { return JsonTree::integer(value.count()); };
  JsonTree config;
  config["LocalID"] = JsonTree::text(options.node_id);
  config["HeartbeatTimeout"] = time(consensus.heartbeat_timeout);
  config["ElectionTimeout"] = time(consensus.election_timeout);
  config["CommitTimeout"] = time(consensus.commit_timeout);
  config["LeaderLeaseTimeout"] = time(consensus.lease_timeout);
  config["SnapshotInterval"] = time(options.snapshots.interval);
  config["SnapshotThreshold"] = JsonTree::number(options.snapshots.entries_max);
  config["LogLevel"] = JsonTree::text(log_level_name(consensus.log_level));
  // A start continues with the database as the last snapshot left it.
  config["NoSnapshotRestoreOnStart"] = JsonTree::boolean(true);
  config["ShutdownOnRemove"] = JsonTree::boolean(options.shuts_down_on_removal);
  return config;
}

void add_size(JsonTree& tree, const std::string& name, std::uint64_t bytes) {
  tree[name] = JsonTree::number(bytes);
  tree[name + "_friendly"] = JsonTree::text(format_bytes(bytes));
}

// A connection pool. The writer's one connection is always in use by its thread.
JsonTree connections(std::size_t max, std::size_t open, std::size_t in_use) {
  JsonTree tree = JsonTree::record();
  tree["max_open_connections"] = JsonTree::number(max);
  tree["open_connections"] = JsonTree::number(open);
  tree["in_use"] = JsonTree::number(in_use);
  tree["idle"] = JsonTree::number(open - in_use);
  return tree;
}

JsonTree sqlite_status(replica::Store& store, const replica::Store::Report& report,
                       std::uint64_t wal_bytes, const DiskUsage::Details& disk) {
  JsonTree tree;
  tree["version"] = JsonTree::text(sqlite::library_version());
  tree["compile_options"] = list_of(sqlite::compile_options());
  tree["extensions"] = list_of(sqlite::names_of(store.options().connection.extensions));
  tree["path"] = JsonTree::text(store.paths().main());
  tree["size"] = JsonTree::number(disk.main_bytes);
  tree["wal_size"] = JsonTree::number(wal_bytes);
  if (disk.modified) tree["last_modified"] = JsonTree::text(json::date_of_time(*disk.modified));
  for (const auto& [name, value] : report.writer_settings) {
    tree["pragmas"]["rw"][name] = JsonTree::text(value);
  }
  JsonTree& pool = tree["conn_pool_stats"];
  pool["ro"] =
      connections(store.options().read_connections_max, report.readers.open, report.readers.in_use);
  pool["rw"] = connections(1, 1, 1);
  if (!disk.figures) return tree;
  const sqlite::Figures& figures = *disk.figures;
  std::int64_t bytes = 1;
  for (const auto& [name, value] : figures.memory) {
    tree["mem_stats"][name] = JsonTree::integer(value);
    if (name == "page_count" || name == "page_size") bytes *= value;
  }
  add_size(tree, "db_size", static_cast<std::uint64_t>(bytes));
  for (const auto& [name, value] : figures.settings) {
    tree["pragmas"]["ro"][name] = JsonTree::text(value);
  }
  return tree;
}

JsonTree node_list(const replica::Store::Report& report) {
  std::vector<JsonTree> nodes;
  for (const auto& [node_id, id] : report.cluster.membership.by_node_id()) {
    const replica::Membership::Entry& entry = *report.cluster.membership.find(id);
    JsonTree& node = nodes.emplace_back(JsonTree::record());
    node["id"] = JsonTree::text(node_id);
    node["addr"] = JsonTree::text(entry.member.raft_address);
    node["suffrage"] = JsonTree::text(entry.votes ? "voter" : "nonvoter");
  }
  return JsonTree::array(std::move(nodes));
}

// Adds "auto_vacuum" and the like, with their next and last run.
void add_maintenance(JsonTree& tree, const replica::Maintenance::Report& report) {
  for (const replica::MaintenanceTask task : replica::kMaintenanceTasks) {
    if (!report[task].is_on) continue;
    const std::string name = name_of(task);
    JsonTree& times = tree["auto_" + name];
    times["next_" + name + "_after"] = JsonTree::text(json::date_of_time(report[task].next));
    if (report[task].last) {
      times["last_" + name] = JsonTree::text(json::date_of_time(*report[task].last));
    }
  }
}

// "<term>-<index>-<when it was taken, in milliseconds since 1970>"
std::string snapshot_name(const replica::Store::Report& report) {
  const auto taken =
      std::chrono::duration_cast<std::chrono::milliseconds>(report.snapshot_at.time_since_epoch());
  return report.snapshot_term.to_string() + "-" + report.snapshot_index.to_string() + "-" +
         std::to_string(taken.count());
}

JsonTree store_status(replica::Store& store, const DiskUsage& usage) {
  const DiskUsage::Details disk = usage.details.value_or(DiskUsage::Details());
  const replica::Store::Report report = store.report();
  const replica::Store::Options& options = store.options();
  // Clients wait for a leader here and then rely on /readyz, so show it only when this node is
  // ready.
  const bool is_ready = store.is_ready();
  const replica::Membership::Entry* leader =
      is_ready ? report.cluster.membership.find(report.raft.leader) : nullptr;
  JsonTree tree;
  tree["open"] = JsonTree::boolean(true);
  tree["ready"] = JsonTree::boolean(is_ready);
  tree["node_id"] = JsonTree::text(options.node_id);
  tree["level"] = JsonTree::number(store.level());
  tree["level_max"] = JsonTree::number(options.level_max);
  tree["addr"] = JsonTree::text(options.raft_address);
  tree["dir"] = JsonTree::text(options.directory);
  add_size(tree, "dir_size", disk.directory_bytes);
  tree["leader"]["node_id"] = JsonTree::text(leader != nullptr ? leader->member.node_id : "");
  tree["leader"]["addr"] = JsonTree::text(leader != nullptr ? leader->member.raft_address : "");
  tree["fsm_index"] = JsonTree::number(report.last_command.value());
  tree["fsm_term"] = JsonTree::number(report.applied_term.value());
  tree["db_applied_index"] = JsonTree::number(report.last_write.value());
  if (report.applied_at != WallTime()) {
    tree["fsm_update_time"] = JsonTree::text(json::date_of_time(report.applied_at));
  }
  if (report.appended_at != WallTime()) {
    tree["leader_appended_at_time"] = JsonTree::text(json::date_of_time(report.appended_at));
  }
  tree["strong_read_term"] = JsonTree::number(report.reads.strong_term.value());
  // These are the flags; raft.config has the values in effect.
  const replica::Store::Options::Asked& asked = options.asked;
  tree["heartbeat_timeout"] = JsonTree::text(format_duration(asked.heartbeat_timeout));
  tree["apply_timeout"] = JsonTree::text(format_duration(options.consensus.apply_timeout));
  tree["commit_timeout"] = JsonTree::text(format_duration(asked.commit_timeout));
  tree["election_timeout"] = JsonTree::text(format_duration(asked.election_timeout));
  tree["snapshot_interval"] = JsonTree::text(format_duration(asked.snapshot_interval));
  tree["snapshot_threshold"] = JsonTree::number(asked.snapshot_threshold);
  // Without other members, a snapshot releases the whole log before it.
  const bool is_alone = report.cluster.membership.entries().size() <= 1;
  tree["trailing_logs"] = JsonTree::number(
      is_alone || asked.snapshot_threshold == 0 ? 0 : options.consensus.retention.entries);
  tree["db_conf"]["fk_constraints"] = JsonTree::boolean(options.connection.foreign_keys);
  if (!options.connection.extensions.empty())
    tree["db_conf"]["extensions"] = list_of(options.connection.extensions);
  tree["cdc"]["enabled"] = JsonTree::boolean(false);
  tree["cdc"]["registered"] = JsonTree::boolean(false);
  tree["most_written"] = counts_of(report.most_written, "table", "rows");
  tree["snapshots"]["taken"] = JsonTree::number(report.snapshots_taken);
  tree["snapshots"]["blocked_by_readers"] = JsonTree::number(report.snapshots_blocked);
  tree["snapshots"]["longest_write_pause"] =
      JsonTree::text(format_duration(report.longest_snapshot_hold));
  // The main file is the snapshot.
  JsonTree& snapshot = tree["snapshot_store"];
  snapshot["dir"] = JsonTree::text(options.directory);
  snapshot["dir_size"] = JsonTree::number(disk.main_bytes);
  snapshot["snapshots"] = JsonTree::array(report.snapshot_index == raft::Index()
                                              ? std::vector<JsonTree>()
                                              : std::vector{JsonTree::text(snapshot_name(report))});
  tree["nodes"] = node_list(report);
  tree["sqlite3"] = sqlite_status(store, report, usage.wal_bytes, disk);
  add_maintenance(tree, report.maintenance);
  tree["raft"] = raft_status(report, store.raft_id());
  tree["raft"]["config"] = raft_config(options);
  add_size(tree["raft"], "log_size", disk.log_bytes);
  return tree;
}

JsonTree queue_status(queue::WriteQueue& queue) {
  const queue::Report report = queue.report();
  JsonTree tree = queue_figures(report, queue.limits());
  tree["max_size"] = JsonTree::number(queue.limits().capacity);
  tree["sequence_number"] = JsonTree::number(report.persisted);
  return tree;
}

}  // namespace

JsonTree disco_status(const discovery::DiscoReport& report) {
  JsonTree tree;
  tree["mode"] = JsonTree::text(discovery::text_of(report.mode));
  if (discovery::has_key(report.mode)) {
    tree["register_interval"] = JsonTree::integer(report.register_interval.count());
    tree["report_interval"] = JsonTree::integer(report.report_interval.count());
  } else {
    tree["name"] = JsonTree::text(report.name);
  }
  if (report.mode == discovery::DiscoMode::kDns) tree["port"] = JsonTree::number(report.port);
  if (report.mode == discovery::DiscoMode::kDnsSrv) {
    tree["service"] = JsonTree::text(report.service);
    // Clients expect the colon in this name.
    tree["dns_name:"] = JsonTree::text(report.dns_name);
  }
  if (!report.last_error.empty()) tree["last_error"] = JsonTree::text(report.last_error);
  if (report.last_contact) {
    tree["last_contact"] = JsonTree::text(json::date_of_time(*report.last_contact));
  }
  if (!report.last_addresses.empty()) {
    std::vector<JsonTree> addresses;
    for (const std::string& each : report.last_addresses) addresses.push_back(JsonTree::text(each));
    tree["last_addresses"] = JsonTree::array(std::move(addresses));
  }
  return tree;
}

namespace {

net::Response status_response(LocalNode& node, const net::Parameters& parameters) {
  JsonTree tree;
  replica::Store* store = node.store();
  if (store == nullptr) {
    tree["store"]["open"] = JsonTree::boolean(false);
  } else {
    tree["store"] = store_status(*store, node.disk().last());
    add_cluster_status(tree, *node.cluster());
    tree["store"]["scrub"] = scrub_status(store->report().damage, node.scrubber());
    tree["http"]["queue"]["_default"] = queue_status(*node.queue());
    tree["transactions"] = transactions_status(node);
    tree["extensions"]["dir"] = JsonTree::text(store->paths().extensions());
    tree["extensions"]["names"] = list_of(sqlite::names_of(store->options().connection.extensions));
  }
  if (const auto at = node.last_backup())
    tree["last_backup_time"] = JsonTree::text(json::date_of_time(*at));
  if (const auto writers = node.activity().writers(); !writers.empty()) {
    tree["http"]["writers"] = counts_of(writers, "client", "requests");
  }
  node.options().process_status(tree);
  const std::string_view key = parameters.text("key", "");
  if (!key.empty()) {
    return net::Response::json(without_secrets(tree.at(key).to_json(JsonTree::Records::kSorted)));
  }
  Bytes json = without_secrets(tree.to_json());
  return net::Response::json(parameters.has("pretty") ? indent_json(json) : std::move(json));
}

using namespace std::chrono_literals;

constexpr const char* kSyncTimedOut = "timeout waiting for commit index";

net::Response lines(int status, std::string text) {
  return {status, net::kTextType, {}, std::move(text)};
}

// Answers with the outcome of the node's own `SELECT 1`.
class ReadinessSink final : public execution::QuerySink {
 public:
  ReadinessSink(std::shared_ptr<net::Reply> reply, bool sync)
      : reply_(std::move(reply)), sync_(sync) {}

  void columns(std::vector<std::string>, std::vector<std::string>) override {}
  void begin(bool) override { began_ = true; }
  bool row(std::span<const sqlite::ValueView>) override { return true; }
  void done(double) override {}
  void failed(std::string error, sqlite::ErrorCodes /*codes*/) override {
    error_ = std::move(error);
  }
  void finished(const Status& status, raft::Index) override {
    std::string text = "[+]node ok\n[+]leader ok\n[+]store ok";
    if (sync_ && !began_ && !status.ok()) {
      const bool late = status.code() == Code::kDeadline;
      return reply_->send(
          lines(503, text + "\n[+]sync " + (late ? std::string(kSyncTimedOut) : status.text())));
    }
    if (sync_) text += "\n[+]sync ok";
    if (!status.ok() || !error_.empty()) {
      const std::string& why = error_.empty() ? status.text() : error_;
      return reply_->send(lines(503, text + "\n[+]db not ok: (" + why + ", [])"));
    }
    reply_->send(lines(200, text + "\n[+]db ok"));
  }

 private:
  const std::shared_ptr<net::Reply> reply_;
  const bool sync_;
  bool began_ = false;  // the read has begun: the node has caught up
  std::string error_;
};

// Checks the store, once the leader was reached. `behind`: the leader's commit index; nullopt: this
// node leads.
void look_at_store(const net::Parameters& parameters, std::shared_ptr<net::Reply> reply,
                   replica::Store& store, std::optional<raft::Index> behind) {
  if (const Status data = store.has_data(); !data.ok()) {
    return reply->send(lines(503, "[+]node ok\n[+]leader ok\n[+]store not ready: " + data.text()));
  }
  if (!store.is_ready()) {
    return reply->send(lines(503, "[+]node ok\n[+]leader ok\n[+]store not ready"));
  }
  const bool sync = parameters.has("sync");
  execution::Query query;
  command::RequestBuilder(query.request, {}).begin_statement("SELECT 1");
  query.level = sync && !behind ? execution::Level::kLinearizable : execution::Level::kNone;
  query.linearizable_timeout = parameters.duration("timeout", 30s);
  query.timeout = query.linearizable_timeout;
  auto sink = std::make_unique<ReadinessSink>(reply, sync);
  if (!sync || !behind) return store.query(std::move(query), std::move(sink));
  const auto waiting =
      std::make_shared<std::pair<execution::Query, std::unique_ptr<ReadinessSink>>>(
          std::move(query), std::move(sink));
  store.when_applied(*behind, waiting->first.timeout,
                     [&store, reply, waiting](const Status& status) {
                       if (!status.ok()) return waiting->second->finished(status, {});
                       reply->post([&store, waiting] {
                         store.query(std::move(waiting->first), std::move(waiting->second));
                       });
                     });
}

}  // namespace

void status(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto make = [&node, parameters = std::move(request.parameters)] {
    return status_response(node, parameters);
  };
  if (!node.is_open()) return reply->send(make());
  reply->send_after(DiskMeter::kPatience, make);
  node.disk().refresh(/*with_details=*/true,
                      [reply, make] { reply->post([reply, make] { reply->send(make()); }); });
}

void readiness(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (request.parameters.has("noleader")) return reply->send(lines(200, "[+]node ok"));
  replica::Store* store = node.store();
  if (store == nullptr) return reply->send(lines(503, "[+]node ok\n[+]leader does not exist"));
  port::Cluster* cluster = node.cluster();
  const auto leader = store->leader();
  if (!leader) {
    const std::string why = cluster->voter_refusal();
    return reply->send(
        lines(503, "[+]node ok\n[+]leader does not exist" + (why.empty() ? "" : ": " + why)));
  }
  if (const Status takes = cluster->takes_writes(); !takes.ok()) {
    return reply->send(lines(503, "[+]node ok\n[+]leader ok\n[+]store not ready: " + takes.text()));
  }
  if (const replica::Store::Applying stuck = store->stuck_request()) {
    return reply->send(lines(
        503, fmt::format("[+]node ok\n[+]leader ok\n[+]store not ready: request {} has run for {}",
                         stuck->name(),
                         format_duration(std::chrono::floor<std::chrono::seconds>(stuck->time)))));
  }
  if (leader->is_self) {
    return look_at_store(request.parameters, std::move(reply), *store, std::nullopt);
  }
  const std::chrono::nanoseconds timeout = request.parameters.duration("timeout", 30s);
  cluster->ask_meta(leader->member.raft_address, timeout,
                    [reply = std::move(reply), store, parameters = std::move(request.parameters)](
                        const Result<peer::NodeMeta>& meta) {
                      if (!meta.ok()) {
                        return reply->send(lines(
                            503, "[+]node ok\n[+]leader not contactable: " + meta.error().text()));
                      }
                      look_at_store(parameters, reply, *store, meta->commit);
                    });
}

}  // namespace rqlite::http
