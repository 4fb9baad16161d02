#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/monitoring/subsystems.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/file_system.h"
#include "common/json/dates.h"
#include "storage/replica/store_options.h"
#include "storage/sqlite/extensions.h"

namespace rqlite::monitoring {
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

// The time since this node last heard from the leader; 0 if it leads itself.
std::string_view state_name(const replica::Store::Report& report) {
  return report.shut_down ? "Shutdown" : role_name(report.raft.role);
}

JsonTree last_contact(const replica::Store::Report& report) {
  if (report.raft.role == raft::Role::kLeader) return 0;
  if (!report.cluster.leader_heard_at) return "never";
  return format_duration(std::chrono::steady_clock::now() - *report.cluster.leader_heard_at);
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
  raft["state"] = state_name(report);
  raft["term"] = report.raft.term.value();
  raft["commit_index"] = report.raft.commit.value();
  raft["applied_index"] = report.applied.value();
  raft["last_log_index"] = report.raft.last.value();
  raft["last_log_term"] = report.raft.last_term.value();
  raft["last_snapshot_index"] = report.snapshot.index.value();
  raft["last_snapshot_term"] = report.snapshot.term.value();
  raft["last_contact"] = last_contact(report);
  raft["latest_configuration"] = configuration(report);
  raft["latest_configuration_index"] = report.cluster.members_index.value();
  // As clients expect; the nodes use another protocol.
  raft["protocol_version"] = 3;
  raft["protocol_version_min"] = 0;
  raft["protocol_version_max"] = 3;
  raft["snapshot_version_min"] = 0;
  raft["snapshot_version_max"] = 1;
  const replica::Membership::Entry* entry = report.cluster.membership.find(self);
  const bool votes = entry != nullptr && entry->votes;
  // The number of other voters; 0 if this node is not a voter.
  raft["num_peers"] = votes ? report.cluster.membership.voters() - 1 : 0;
  raft["voter"] = votes;
  raft["fsm_pending"] =
      report.raft.commit.value() - std::min(report.raft.commit, report.applied).value();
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
  JsonTree config;
  config["LocalID"] = options.node_id;
  config["HeartbeatTimeout"] = Nanos(consensus.heartbeat_timeout).count();
  config["ElectionTimeout"] = Nanos(consensus.election_timeout).count();
  config["CommitTimeout"] = Nanos(consensus.commit_timeout).count();
  config["LeaderLeaseTimeout"] = Nanos(consensus.lease_timeout).count();
  config["SnapshotInterval"] = Nanos(options.snapshots.interval).count();
  config["SnapshotThreshold"] = options.snapshots.entries_max;
  config["LogLevel"] = log_level_name(consensus.log_level);
  // A start continues with the database as the last snapshot left it.
  config["NoSnapshotRestoreOnStart"] = true;
  config["ShutdownOnRemove"] = options.shuts_down_on_removal;
  return config;
}

void add_size(JsonTree& tree, const std::string& name, std::uint64_t bytes) {
  tree[name] = bytes;
  tree[name + "_friendly"] = format_bytes(bytes);
}

// A connection pool. The writer's one connection is always in use by its thread.
JsonTree connections(std::size_t max, std::size_t open, std::size_t in_use) {
  JsonTree tree = JsonTree::record();
  tree["max_open_connections"] = max;
  tree["open_connections"] = open;
  tree["in_use"] = in_use;
  tree["idle"] = open - in_use;
  return tree;
}

JsonTree sqlite_status(replica::Store& store, const replica::Store::Report& report,
                       std::uint64_t wal_bytes, const DiskUsage::Details& disk) {
  JsonTree tree;
  tree["version"] = sqlite::library_version();
  tree["compile_options"] = list_of(sqlite::compile_options());
  tree["extensions"] = list_of(sqlite::names_of(store.options().connection.extensions));
  tree["path"] = store.paths().main();
  tree["size"] = disk.main_bytes;
  add_size(tree, "wal_size", wal_bytes);
  if (disk.modified) tree["last_modified"] = json::date_of_time(*disk.modified);
  for (const auto& [name, value] : report.writer_settings) {
    tree["pragmas"]["rw"][name] = value;
  }
  JsonTree& pool = tree["conn_pool_stats"];
  pool["ro"] =
      connections(store.options().read_connections_max, report.readers.open, report.readers.in_use);
  pool["rw"] = connections(1, 1, 1);
  if (!disk.figures) return tree;
  const sqlite::Figures& figures = *disk.figures;
  std::int64_t bytes = 1;
  for (const auto& [name, value] : figures.memory) {
    tree["mem_stats"][name] = value;
    if (name == "page_count" || name == "page_size") bytes *= value;
  }
  add_size(tree, "db_size", static_cast<std::uint64_t>(bytes));
  for (const auto& [name, value] : figures.settings) {
    tree["pragmas"]["ro"][name] = value;
  }
  return tree;
}

JsonTree node_list(const replica::Store::Report& report) {
  std::vector<JsonTree> nodes;
  for (const auto& [node_id, id] : report.cluster.membership.by_node_id()) {
    const replica::Membership::Entry& entry = *report.cluster.membership.find(id);
    JsonTree& node = nodes.emplace_back(JsonTree::record());
    node["id"] = node_id;
    node["addr"] = entry.member.raft_address;
    node["suffrage"] = entry.votes ? "voter" : "nonvoter";
  }
  return JsonTree::array(std::move(nodes));
}

// Adds "auto_vacuum" and the like, with their next and last run.
void add_maintenance(JsonTree& tree, const replica::Maintenance::Report& report) {
  for (const replica::MaintenanceTask task : replica::kMaintenanceTasks) {
    if (!report[task].is_on) continue;
    const std::string name = name_of(task);
    JsonTree& times = tree["auto_" + name];
    times["next_" + name + "_after"] = json::date_of_time(report[task].next);
    if (report[task].last) {
      times["last_" + name] = json::date_of_time(*report[task].last);
    }
  }
}

void add_wal_buffer_metrics(MetricsText& text, const snapshot::SnapshotCounters& counters) {
  using enum snapshot::WalBufferState;
  const snapshot::WalBufferState now = counters.wal_buffer;
  text.gauge("rqlite_wal_buffer_off",
             "1 for the reason why new pages of the WAL go to the disk, and not to memory.");
  for (const auto& [state, name] : {std::pair(kIdle, "idle"),
                                    {kSnapshot, "snapshot"},
                                    {kHeavyLoad, "heavy_load"},
                                    {kOtherProgram, "other_program"},
                                    {kNoMemory, "no_memory"},
                                    {kNoDiskSpace, "no_disk_space"}}) {
    text.sample(state == now ? 1 : 0, fmt::format(R"(reason="{}")", name));
  }
  text.counter("rqlite_wal_compactions_total",
               "Times that old versions of pages were dropped from the WAL's buffer.",
               counters.compactions);
}

// "<term>-<index>-<when it was taken, in milliseconds since 1970>"
std::string snapshot_name(const replica::Store::Report& report) {
  return report.snapshot.term.to_string() + "-" + report.snapshot.index.to_string() + "-" +
         std::to_string(unix_milliseconds_of(report.snapshot.taken_at));
}

JsonTree store_status(replica::Store& store, const DiskUsage& usage) {
  const DiskUsage::Details disk = usage.details.value_or(DiskUsage::Details());
  const replica::Store::Report report = store.report();
  const replica::Store::Options& options = store.options();
  // Clients wait for a leader here and then rely on /readyz, so show it only when this node is
  // ready.
  const bool is_ready = store.member().is_ready();
  const replica::Membership::Entry* leader =
      is_ready ? report.cluster.membership.find(report.raft.leader) : nullptr;
  JsonTree tree;
  tree["open"] = true;
  tree["ready"] = is_ready;
  tree["node_id"] = options.node_id;
  tree["level"] = store.member().level();
  tree["level_max"] = options.level_max;
  tree["addr"] = options.raft_address;
  tree["dir"] = options.directory;
  add_size(tree, "dir_size", disk.directory_bytes);
  if (usage.free_bytes) add_size(tree, "disk_free", *usage.free_bytes);
  tree["disk_space_short"] = store.database().resources().is_space_low();
  const bool is_full = store.database().resources().takes_no_rows();
  tree["disk_full"] = is_full;
  if (is_full) tree["disk_full_advice"] = replica::kOnlyReserveLeft;
  tree["leader"]["node_id"] = leader != nullptr ? leader->member.node_id : "";
  tree["leader"]["addr"] = leader != nullptr ? leader->member.raft_address : "";
  tree["fsm_index"] = report.last_command.value();
  tree["fsm_term"] = report.applied_term.value();
  tree["db_applied_index"] = report.last_write.value();
  if (report.applied_at != WallTime()) {
    tree["fsm_update_time"] = json::date_of_time(report.applied_at);
  }
  if (report.appended_at != WallTime()) {
    tree["leader_appended_at_time"] = json::date_of_time(report.appended_at);
  }
  const TimeZone zone = store.member().time_zone();
  tree["time_zone"] = std::string(zone.is_set() ? zone.name() : "UTC");
  tree["strong_read_term"] = report.reads.strong_term.value();
  // These are the flags; raft.config has the values in effect.
  const replica::Store::Options::Asked& asked = options.asked;
  tree["heartbeat_timeout"] = format_duration(asked.heartbeat_timeout);
  tree["apply_timeout"] = format_duration(options.consensus.apply_timeout);
  tree["commit_timeout"] = format_duration(asked.commit_timeout);
  tree["election_timeout"] = format_duration(asked.election_timeout);
  tree["snapshot_interval"] = format_duration(asked.snapshot_interval);
  tree["snapshot_threshold"] = asked.snapshot_threshold;
  // Without other members, a snapshot releases the whole log before it.
  const bool is_alone = report.cluster.membership.entries().size() <= 1;
  tree["trailing_logs"] =
      is_alone || asked.snapshot_threshold == 0 ? 0 : options.consensus.retention.entries;
  tree["db_conf"]["fk_constraints"] = options.connection.foreign_keys;
  if (!options.connection.extensions.empty())
    tree["db_conf"]["extensions"] = list_of(options.connection.extensions);
  tree["cdc"]["enabled"] = false;
  tree["cdc"]["registered"] = false;
  tree["most_written"] = counts_of(report.most_written, "table", "rows");
  tree["snapshots"]["taken"] = report.snapshots_taken;
  tree["snapshots"]["blocked_by_readers"] = report.snapshots_blocked;
  tree["snapshots"]["longest_write_pause"] = format_duration(report.longest_snapshot_hold);
  // The main file is the snapshot.
  JsonTree& snapshot = tree["snapshot_store"];
  snapshot["dir"] = options.directory;
  snapshot["dir_size"] = disk.main_bytes;
  snapshot["snapshots"] = JsonTree::array(report.snapshot.index == raft::Index()
                                              ? std::vector<JsonTree>()
                                              : std::vector<JsonTree>{snapshot_name(report)});
  tree["nodes"] = node_list(report);
  tree["sqlite3"] = sqlite_status(store, report, usage.wal_bytes, disk);
  add_maintenance(tree, report.maintenance);
  tree["raft"] = raft_status(report, store.member().raft_id());
  tree["raft"]["config"] = raft_config(options);
  add_size(tree["raft"], "log_size", disk.log_bytes);
  return tree;
}

void add_maintenance_metrics(MetricsText& text, const replica::Maintenance::Report& report) {
  const auto for_each = [&](auto value_of) {
    for (const replica::MaintenanceTask task : replica::kMaintenanceTasks) {
      text.sample(value_of(report[task]), fmt::format("task=\"{}\"", name_of(task)));
    }
  };
  using TaskReport = replica::Maintenance::TaskReport;
  text.counter("rqlite_maintenance_runs_total", "Automatic maintenance runs, by task.");
  for_each([](const TaskReport& task) { return task.runs; });
  text.counter("rqlite_maintenance_failures_total", "Failed maintenance attempts, by task.");
  for_each([](const TaskReport& task) { return task.failures; });
  text.gauge("rqlite_maintenance_last_seconds",
             "Duration of the last maintenance attempt, by task.");
  for_each([](const TaskReport& task) { return task.last_duration; });
}

// Rounded up, so that 0 means that it has not happened yet.
std::uint64_t milliseconds(std::chrono::nanoseconds time) {
  return static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::milliseconds>(time).count());
}
std::uint64_t microseconds(std::chrono::nanoseconds time) {
  return static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::microseconds>(time).count());
}

Counts counts_of_store(const replica::Store::Report& report, bool recovers) {
  const snapshot::SnapshotCounters& snapshots = *report.snapshots;
  const std::chrono::nanoseconds took(snapshots.last_took_ns);
  Counts counts = {
      {"leader_changes_observed", report.cluster.leader_changes},
      // The main file is the snapshot, so a start never has to restore it.
      {"num_restores_start_skipped", report.resumed ? 1 : 0},
      {"num_verify_leader", report.reads.confirmations},
      {"num_verify_leader_failed", report.reads.failed_confirmations},
      {"verify_leader_duration", milliseconds(report.reads.last_confirmation)},
      {"fsm_apply_duration_us", microseconds(report.last_apply_took)},
      {"num_uncompressed_commands", report.proposed},
      {"num_recoveries", recovers ? 1 : 0},
      {"num_snapshots", report.snapshots_taken},
      {"num_snapshots_failed", report.snapshots_blocked},
      {"num_wal_snapshots", snapshots.taken_for_wal},
      {"num_wal_snapshots_failed", snapshots.blocked_for_wal},
      {"num_snapshots_full", snapshots.exchanged},
      {"num_snapshots_incremental", report.snapshots_taken},
      {"num_snapshot_persists", report.snapshots_taken},
      {"num_snapshot_persists_failed", report.snapshots_blocked},
      {"snapshot_create_duration", milliseconds(std::chrono::nanoseconds(snapshots.last_hold_ns))},
      {"snapshot_sync_duration", milliseconds(std::chrono::nanoseconds(snapshots.last_sync_ns))},
      {"snapshot_persist_duration", milliseconds(took)}};
  // Clients know the names of these two tasks; /metrics has the others.
  for (const replica::MaintenanceTask task :
       {replica::MaintenanceTask::kVacuum, replica::MaintenanceTask::kOptimize}) {
    const replica::Maintenance::TaskReport& done = report.maintenance[task];
    const std::string name = std::string("auto_") + name_of(task);
    counts["num_" + name + "s"] = done.runs;
    counts["num_" + name + "s_failed"] = done.failures;
    counts[name + "_duration"] = milliseconds(done.last_duration);
  }
  return counts;
}

Counts counts_of_database(const replica::Store::Report& report) {
  const snapshot::SnapshotCounters& snapshots = *report.snapshots;
  const auto sum = [&](std::uint64_t execution::DatabaseCounts::* count) {
    return report.wrote.*count + report.reads.ran.*count;
  };
  using Ran = execution::DatabaseCounts;
  return {{"executions", sum(&Ran::executions)},
          {"execution_errors", sum(&Ran::execution_errors)},
          {"executions_force_queries", sum(&Ran::executions_with_rows)},
          {"queries", sum(&Ran::queries)},
          {"query_errors", sum(&Ran::query_errors)},
          {"requests", sum(&Ran::requests)},
          {"execute_transactions", sum(&Ran::execute_transactions)},
          {"query_transactions", sum(&Ran::query_transactions)},
          {"request_transactions", sum(&Ran::request_transactions)},
          {"checkpoints", snapshots.checkpoints},
          {"checkpoint_total", snapshots.checkpoints},
          {"checkpoint_partial", snapshots.partial_checkpoints},
          {"checkpoint_errors", snapshots.failed_checkpoints},
          {"checkpointed_moves", snapshots.moved_frames},
          {"open_duration_ms", milliseconds(report.opening_took)},
          {"checkpoint_duration_ms",
           milliseconds(std::chrono::nanoseconds(snapshots.last_checkpoint_ns))}};
}

}  // namespace

void add_store_status(JsonTree& tree, replica::Store& store, const DiskUsage& usage) {
  tree["store"] = store_status(store, usage);
  tree["extensions"]["dir"] = store.paths().extensions();
  tree["extensions"]["names"] = list_of(sqlite::names_of(store.options().connection.extensions));
}

void add_store_metrics(MetricsText& text, replica::Store& store) {
  const replica::Store::Report report = store.report();
  const replica::Store::Applying running = store.applying();
  text.gauge("rqlite_store_running_write_seconds",
             "Age of the write that this node applies, for which all others wait; 0 without one.",
             running ? running->time : Nanos(0));
  text.gauge("rqlite_store_stalled",
             "Whether entries cannot be stored or applied here, as when the disk is full.",
             report.stalled ? 1 : 0);
  text.gauge("rqlite_store_disk_full",
             "1 while this node, or the majority that it leads, has no disk space for new rows.",
             store.database().resources().takes_no_rows() ? 1 : 0);
  text.gauge("rqlite_raft_commit_stalled",
             "1 while this node is the leader and no majority stores its entries.",
             report.stuck ? 1 : 0);
  text.gauge("rqlite_raft_leader", "1 if this node is the leader.",
             report.raft.role == raft::Role::kLeader ? 1 : 0);
  text.gauge("rqlite_raft_term", "Current Raft term.", report.raft.term.value());
  text.counter("rqlite_raft_elections_total", "Elections in which this node was a candidate.",
               report.cluster.elections);
  text.counter("rqlite_raft_leader_changes_total",
               "Leader changes that this node observed, including the loss of a leader.",
               report.cluster.leader_changes);
  text.gauge("rqlite_raft_last_log_index", "Index of the last Raft log entry.",
             report.raft.last.value());
  text.gauge("rqlite_raft_commit_index", "Raft commit index.", report.raft.commit.value());
  text.gauge("rqlite_raft_applied_index",
             "Index of the last Raft log entry applied to the database.", report.applied.value());
  text.gauge("rqlite_snapshot_index", "Index of the last Raft log entry in the latest snapshot.",
             report.snapshot.index.value());
  text.counter("rqlite_snapshots_total", "Snapshots that were taken.", report.snapshots_taken);
  text.counter("rqlite_snapshots_blocked_total",
               "Snapshot attempts blocked by a reader or a full disk.", report.snapshots_blocked);
  text.counter("rqlite_database_copies_total",
               "Copies of the database file made for slow backups and snapshot transfers.",
               report.snapshots->copies);
  text.counter("rqlite_database_moves_total",
               "Times that the database moved to new files, because another program read old ones.",
               report.snapshots->moved);
  text.gauge("rqlite_snapshot_longest_pause_seconds",
             "Longest time that writes have waited for a snapshot.", report.longest_snapshot_hold);
  add_wal_buffer_metrics(text, *report.snapshots);
  add_maintenance_metrics(text, report.maintenance);
  add_damage_metrics(text, report.damage);
  text.gauge("rqlite_read_connections", "Open connections for reading.", report.readers.open);
  text.gauge("rqlite_read_connections_in_use", "Connections for reading that are in use.",
             report.readers.in_use);
}

void add_disk_metrics(MetricsText& text, const DiskUsage& disk) {
  text.histogram("rqlite_disk_sync_seconds", "Duration of a file sync.", sync_seconds().read());
  text.gauge("rqlite_time_seconds", "This node's clock, in seconds since 1970.",
             std::chrono::system_clock::now().time_since_epoch());
  if (disk.free_bytes) {
    text.gauge("rqlite_disk_free_bytes", "Free space on the disk of the data directory.",
               *disk.free_bytes);
  }
  text.gauge("rqlite_wal_bytes",
             "Size of SQLite's write-ahead log, which grows while a read blocks snapshots.",
             disk.wal_bytes);
}

void add_store_counts(CounterMaps& maps, replica::Store& store) {
  const replica::Store::Report report = store.report();
  const snapshot::SnapshotCounters& snapshots = *report.snapshots;
  put(maps["store"], counts_of_store(report, store.options().recovery.has_value()));
  put(maps["db"], counts_of_database(report));
  put(maps["snapshot"],
      {{"persist_size", snapshots.last_bytes},
       {"persist_duration_ms", milliseconds(std::chrono::nanoseconds(snapshots.last_took_ns))},
       {"sink_full_total", snapshots.exchanged},
       {"sink_incremental_total", report.snapshots_taken},
       {"sink_errors", snapshots.full_disks}});
  // Writes as they are in the log, where none is compressed.
  put(maps["proto"], {{"num_requests", report.proposed},
                      {"num_uncompressed_requests", report.proposed},
                      {"num_uncompressed_bytes", report.proposed_bytes}});
}

std::string_view role_of(replica::Store& store) { return state_name(store.report()); }

void add_store_gauges(CounterMaps& maps, replica::Store& store, const DiskUsage& usage) {
  const replica::Store::Report report = store.report();
  put(maps["raft"], {{"term", report.raft.term.value()},
                     {"commit_index", report.raft.commit.value()},
                     {"applied_index", report.applied.value()}});
  const DiskUsage::Details disk = usage.details.value_or(DiskUsage::Details());
  put(maps["store.files"], {{"database_size", disk.main_bytes},
                            {"wal_size", usage.wal_bytes},
                            {"raft_log_size", disk.log_bytes},
                            {"dir_size", disk.directory_bytes}});
}

}  // namespace rqlite::monitoring
