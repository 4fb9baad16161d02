#include "api/http/metrics.h"

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <numeric>
#include <optional>
#include <sstream>
#include <string_view>
#include <utility>

#include "api/http/cluster_figures.h"
#include "api/http/local_node.h"
#include "api/http/membership.h"
#include "api/http/transaction.h"
#include "cluster/port/cluster.h"
#include "common/base/histogram.h"
#include "common/base/secrets.h"
#include "common/json/json_tree.h"
#include "services/queue/write_queue.h"
#include "storage/replica/store.h"

namespace rqlite::http {

void MetricsText::begin(std::string_view name, std::string_view help, std::string_view type) {
  name_ = name;
  text_ += fmt::format("# HELP {} {}\n# TYPE {} {}\n", name, help, name, type);
}

void MetricsText::line(std::string_view suffix, std::string_view labels, double value) {
  text_.append(name_).append(suffix);
  if (!labels.empty()) text_.append("{").append(labels).append("}");
  // The shortest digits that read back as the same number.
  text_ += fmt::format(" {}\n", value);
}

void MetricsText::sample(double value, std::string_view labels) { line({}, labels, value); }

void MetricsText::counter(std::string_view name, std::string_view help, double value) {
  counter(name, help);
  sample(value);
}

void MetricsText::gauge(std::string_view name, std::string_view help, double value) {
  gauge(name, help);
  sample(value);
}

void MetricsText::histogram(std::string_view name, std::string_view help,
                            const Histogram& histogram) {
  begin(name, help, "histogram");
  std::uint64_t count = 0;
  for (std::size_t i = 0; i < histogram.counts().size(); i++) {
    count += histogram.counts()[i];
    const bool last = i == histogram.bounds().size();
    line("_bucket",
         last ? std::string("le=\"+Inf\"") : fmt::format("le=\"{}\"", histogram.bounds()[i]),
         static_cast<double>(count));
  }
  line("_sum", {}, histogram.sum());
  line("_count", {}, static_cast<double>(count));
}

namespace {

// In the order of queue::FlushReason.
constexpr std::array<std::string_view, queue::kFlushReasons> kReasons = {
    "reason=\"size\"", "reason=\"time\"", "reason=\"waiter\"", "reason=\"drain\""};

void add_queue_metrics(MetricsText& text, queue::WriteQueue& queue) {
  const queue::Report report = queue.report();
  text.gauge("rqlite_queue_depth", "Accepted requests waiting to be flushed in a batch.",
             metric_value(report.depth));
  text.gauge("rqlite_queue_bytes", "Encoded size of the requests in the write queue.",
             metric_value(report.bytes));
  text.gauge("rqlite_queue_capacity", "Maximum number of requests in the write queue.",
             metric_value(queue.limits().capacity));
  text.gauge("rqlite_queue_in_flight", "Requests in batches that are in flight.",
             metric_value(report.in_flight));
  text.gauge("rqlite_queue_waiting_for_room",
             "Requests waiting for free capacity in the write queue.",
             metric_value(report.waiting_for_room));
  text.gauge("rqlite_queue_oldest_age_seconds",
             "Age of the oldest request that is queued or in flight.",
             metric_value(report.oldest_age));
  text.counter("rqlite_queue_requests_total", "Requests that were accepted.",
               metric_value(report.requests));
  text.counter("rqlite_queue_batches_total", "Batches that were applied.",
               metric_value(report.batches));
  text.counter("rqlite_queue_flushes_total", "Batches flushed from the write queue, by trigger.");
  for (std::size_t i = 0; i < kReasons.size(); i++) {
    text.sample(metric_value(report.flushes[i]), kReasons[i]);
  }
  text.counter("rqlite_queue_resends_total", "Batches that were sent again.",
               metric_value(report.resends));
  text.counter("rqlite_queue_refused_requests_total", "Requests that were refused, by reason.");
  text.sample(metric_value(report.refused_full), "reason=\"full\"");
  text.sample(metric_value(report.refused_large), "reason=\"too_large\"");
  text.sample(metric_value(report.refused_stopping), "reason=\"stopping\"");
  text.counter("rqlite_queue_failed_requests_total",
               "Queued requests that were executed with at least one error.",
               metric_value(report.failed_requests));
  text.counter(
      "rqlite_queue_replayed_requests_total",
      "Requests answered with the outcome of an earlier request with the same idempotency key.",
      metric_value(report.replayed_requests));
  text.histogram("rqlite_queue_batch_requests", "Requests in a batch.", report.batch_requests);
  text.histogram("rqlite_queue_wait_seconds", "Time that a request spent in the write queue.",
                 report.queue_seconds);
  text.histogram("rqlite_queue_commit_seconds",
                 "Latency of a batch, from its flush until it was applied.", report.commit_seconds);
}

void add_maintenance_metrics(MetricsText& text, const replica::Maintenance::Report& report) {
  const auto for_each = [&](auto value_of) {
    for (const replica::MaintenanceTask task : replica::kMaintenanceTasks) {
      text.sample(value_of(report[task]), fmt::format("task=\"{}\"", name_of(task)));
    }
  };
  using TaskReport = replica::Maintenance::TaskReport;
  text.counter("rqlite_maintenance_runs_total", "Automatic maintenance runs, by task.");
  for_each([](const TaskReport& task) { return metric_value(task.runs); });
  text.counter("rqlite_maintenance_failures_total", "Failed maintenance attempts, by task.");
  for_each([](const TaskReport& task) { return metric_value(task.failures); });
  text.gauge("rqlite_maintenance_last_seconds",
             "Duration of the last maintenance attempt, by task.");
  for_each([](const TaskReport& task) { return metric_value(task.last_duration); });
}

void add_store(MetricsText& text, replica::Store& store) {
  const replica::Store::Report report = store.report();
  text.gauge("rqlite_store_ready", "1 if this node is ready to serve requests.",
             store.is_ready() ? 1 : 0);
  text.gauge("rqlite_store_stalled",
             "1 while entries cannot be stored or applied here, as when the disk is full.",
             report.stalled ? 1 : 0);
  text.gauge("rqlite_raft_commit_stalled",
             "1 while this node is the leader and no majority stores its entries.",
             report.stuck ? 1 : 0);
  text.gauge("rqlite_raft_leader", "1 if this node is the leader.",
             report.raft.role == raft::Role::kLeader ? 1 : 0);
  text.gauge("rqlite_raft_term", "Current Raft term.", metric_value(report.raft.term.value()));
  text.counter("rqlite_raft_elections_total", "Elections in which this node was a candidate.",
               metric_value(report.cluster.elections));
  text.counter("rqlite_raft_leader_changes_total",
               "Leader changes that this node observed, including the loss of a leader.",
               metric_value(report.cluster.leader_changes));
  text.gauge("rqlite_raft_last_log_index", "Index of the last Raft log entry.",
             metric_value(report.raft.last.value()));
  text.gauge("rqlite_raft_commit_index", "Raft commit index.",
             metric_value(report.raft.commit.value()));
  text.gauge("rqlite_raft_applied_index",
             "Index of the last Raft log entry applied to the database.",
             metric_value(report.applied.value()));
  text.gauge("rqlite_snapshot_index", "Index of the last Raft log entry in the latest snapshot.",
             metric_value(report.snapshot_index.value()));
  text.counter("rqlite_snapshots_total", "Snapshots that were taken.",
               metric_value(report.snapshots_taken));
  text.counter("rqlite_snapshots_blocked_total",
               "Snapshot attempts blocked by a reader or a full disk.",
               metric_value(report.snapshots_blocked));
  text.counter("rqlite_database_copies_total",
               "Copies of the database file made for slow backups and snapshot transfers.",
               metric_value(report.snapshots->copies));
  text.counter("rqlite_database_moves_total",
               "Times that the database moved to new files, because another program read old ones.",
               metric_value(report.snapshots->moved));
  text.gauge("rqlite_snapshot_longest_pause_seconds",
             "Longest time that writes have waited for a snapshot.",
             metric_value(report.longest_snapshot_hold));
  add_maintenance_metrics(text, report.maintenance);
  add_damage_metrics(text, report.damage);
  text.gauge("rqlite_read_connections", "Open connections for reading.",
             metric_value(report.readers.open));
  text.gauge("rqlite_read_connections_in_use", "Connections for reading that are in use.",
             metric_value(report.readers.in_use));
}

}  // namespace

namespace {

Bytes metrics_text(LocalNode& node, const Matches& matches) {
  replica::Store* store = node.store();
  const Counters& counters = node.counters();
  MetricsText text;
  node.options().process_metrics(text);
  if (node.shown_cluster() != nullptr) {
    add_cluster_metrics(text, *node.shown_cluster(), store, matches);
  }
  if (store != nullptr) {
    add_store(text, *store);
    text.histogram("rqlite_write_seconds",
                   "Latency of a plain write, from its arrival until this node applied it.",
                   counters.write_seconds.read());
    text.histogram("rqlite_read_seconds",
                   "Latency of a read, from its arrival until this node sent its last row.",
                   counters.read_seconds.read());
    text.histogram("rqlite_disk_sync_seconds", "Duration of a file sync.", sync_seconds().read());
    text.gauge(
        "rqlite_time_seconds", "This node's clock, in seconds since 1970.",
        std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count());
    const DiskUsage disk = node.disk().last();
    if (disk.free_bytes) {
      text.gauge("rqlite_disk_free_bytes", "Free space on the disk of the data directory.",
                 metric_value(*disk.free_bytes));
    }
    text.gauge("rqlite_wal_bytes",
               "Size of SQLite's write-ahead log, which grows while a read blocks snapshots.",
               metric_value(disk.wal_bytes));
    add_queue_metrics(text, *node.queue());
    add_transaction_metrics(text, node);
  }
  return std::move(text).take();
}

net::Response metrics_response(Bytes text) {
  return {200, "text/plain; version=0.0.4; charset=utf-8", {}, std::move(text)};
}

}  // namespace

Bytes metrics_text(LocalNode& node) { return metrics_text(node, std::nullopt); }

void metrics(LocalNode& node, net::Request, std::shared_ptr<net::Reply> reply) {
  replica::Store* store = node.store();
  if (store == nullptr) return reply->send(metrics_response(metrics_text(node)));
  // Both the disk and the Raft thread, which syncs the log, may hang.
  reply->send_after(DiskMeter::kPatience, [&node] { return metrics_response(metrics_text(node)); });
  const auto answer = [&node, reply](const Matches& matches) {
    reply->post(
        [&node, reply, matches] { reply->send(metrics_response(metrics_text(node, matches))); });
  };
  node.disk().refresh(/*with_details=*/false, [store, answer] {
    if (!store->is_leader()) return answer(std::nullopt);
    // Only the Raft thread knows how far the other logs match.
    std::vector<raft::RaftId> members;
    const replica::Membership membership = store->membership();
    for (const auto& [id, entry] : membership.entries()) members.push_back(id);
    store->consensus().matches(std::move(members), answer);
  });
}

namespace {

using queue::AttemptFailure;
using queue::FlushReason;

struct Part {
  std::string_view name;
  std::string_view counters;  // separated by spaces
};

// Of the map `http`, only the counters that http::Counters does not have.
constexpr Part kParts[] = {
    {"cdc.service",
     "batcher_events_write batcher_reads batcher_write_ignored batcher_writes "
     "dropped_failed_to_send fifo_enqueue_ignored fifo_size hwm_ignored num_bytes_tx "
     "num_events_tx_failed num_events_tx_ok retries snapshot_sync"},
    {"cluster",
     "num_backup_req num_broadcast_hwm_req num_client_execute_retries num_client_force_new_conn "
     "num_client_load_retries num_client_query_retries num_client_read_timeouts "
     "num_client_request_retries num_client_retries num_client_write_timeouts num_conn_rejected "
     "num_execute_req num_get_node_api_req num_get_node_api_req_local "
     "num_get_node_api_req_retries num_get_node_api_resp num_hwm_update_dropped num_join_req "
     "num_load_req num_notify_req num_query_req num_remove_node_req num_request_req "
     "num_stepdown_req"},
    {"db",
     "backup_sleeps backup_step_dones backup_step_errors checkpoint_busy_errors "
     "checkpoint_duration_ms checkpoint_errors checkpoint_invariant_errors checkpoint_partial "
     "checkpoint_total checkpoint_wal_truncated checkpointed_moves checkpoints commit_hooks "
     "compacted_wal_size create_compacted_wal_duration_ms dropped_cdc_events execute_transactions "
     "execution_errors executions executions_force_queries open_duration_ms precompact_wal_size "
     "preupdates preupdates_callback_errors preupdates_errors queries query_errors "
     "query_transactions request_transactions requests update_hooks update_hooks_callback_errors "
     "update_hooks_errors"},
    {"db.wal",
     "compact_frames_input compact_frames_output compact_frames_ratio compact_scan_duration_ms "
     "compact_scan_errors compact_write_duration_ms"},
    {"downloader", "download_bytes num_downloads_fail num_downloads_ok"},
    {"http",
     "queued_executions_failed queued_executions_leadership_lost queued_executions_no_leader "
     "queued_executions_not_leader queued_executions_num_stmts_rx queued_executions_num_stmts_tx "
     "queued_executions_ok queued_executions_unknown_error"},
    {"mux", "num_connections_handled num_tls_cert_fetched num_unregistered_handlers"},
    {"proto",
     "num_compressed_bytes num_compressed_requests num_compression_misses num_precompressed_bytes "
     "num_requests num_uncompressed_bytes num_uncompressed_requests"},
    {"proxy",
     "remote_backups remote_executions remote_executions_failed remote_loads remote_queries "
     "remote_queries_failed remote_remove_node remote_requests remote_requests_failed "
     "remote_stepdowns"},
    {"queue", "num_flush num_timeout objects_rx objects_tx"},
    {"snapshot",
     "auto_reap_duration_ms persist_duration_ms persist_size read_timeout_total reap_errors "
     "reap_execute_duration_ms reap_plan_recovered reap_snapshots reap_total reap_wals "
     "sink_errors sink_full_crc32_duration_ms sink_full_total sink_incremental_total upgrade_fail "
     "upgrade_ok"},
    {"snapshot.plan", "calc_crc32_duration_ms checkpoint_duration_ms"},
    {"sql.processor", "num_parser_panics num_rewritten_stmts"},
    {"store",
     "auto_optimize_duration auto_vacuum_duration failed_heartbeat_observed "
     "fsm_apply_duration_us leader_changes_dropped leader_changes_observed nodes_reaped_failed "
     "nodes_reaped_ok num_auto_optimizes num_auto_optimizes_failed num_auto_restores "
     "num_auto_restores_failed num_auto_restores_skipped num_auto_vacuums "
     "num_auto_vacuums_failed num_backups num_boots num_compressed_commands num_db_stats_errors "
     "num_ignored_joins num_joins num_loads num_provider_checks num_provider_provides "
     "num_provider_provides_fail num_recoveries num_removed_before_joins num_restores "
     "num_restores_failed num_restores_start num_restores_start_skipped num_snapshot_persists "
     "num_snapshot_persists_failed num_snapshots num_snapshots_failed num_snapshots_full "
     "num_snapshots_incremental num_uncompressed_commands num_user_snapshots "
     "num_user_snapshots_failed num_verify_leader num_verify_leader_failed num_wal_snapshots "
     "num_wal_snapshots_failed snapshot_crc32_create_duration snapshot_create_duration "
     "snapshot_persist_duration snapshot_sync_duration verify_leader_duration"},
    {"uploader",
     "last_upload_bytes num_sum_get_fail num_uploads_fail num_uploads_ok num_uploads_skipped "
     "num_uploads_skipped_id total_upload_bytes"},
};

// Rounded up, so that 0 means that it has not happened yet.
std::uint64_t milliseconds(std::chrono::nanoseconds time) {
  return static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::milliseconds>(time).count());
}
std::uint64_t microseconds(std::chrono::nanoseconds time) {
  return static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::microseconds>(time).count());
}

Counts counts_of_store(const replica::Store::Report& report, bool recovers) {
  const snapshot::Snapshotter::Counters& snapshots = *report.snapshots;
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
  const snapshot::Snapshotter::Counters& snapshots = *report.snapshots;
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

// Adds the queue's counters; all are zero if `write_queue` is null.
void add_queue_counts(Counts& http, Counts& queue, queue::WriteQueue* write_queue) {
  std::optional<queue::Report> report;
  if (write_queue != nullptr) report = write_queue->report();
  auto read = [&](auto from) -> std::uint64_t { return report ? from(*report) : 0; };
  auto failures = [&](AttemptFailure why) {
    return read([why](const auto& all) { return all.failures[static_cast<std::size_t>(why)]; });
  };
  auto flushes = [&](FlushReason why) {
    return read([why](const auto& all) { return all.flushes[static_cast<std::size_t>(why)]; });
  };
  const std::uint64_t sent = read([](const auto& all) { return all.statements_sent; });
  http["queued_executions_num_stmts_rx"] = sent;
  http["queued_executions_num_stmts_tx"] =
      read([](const auto& all) { return all.statements_applied; });
  http["queued_executions_ok"] = read([](const auto& all) { return all.batches; });
  http["queued_executions_failed"] = read([](const auto& all) {
    return std::accumulate(all.failures.begin(), all.failures.end(), std::uint64_t{0});
  });
  http["queued_executions_no_leader"] = failures(AttemptFailure::kNoLeader);
  http["queued_executions_not_leader"] = failures(AttemptFailure::kNotLeader);
  http["queued_executions_leadership_lost"] = failures(AttemptFailure::kLost);
  http["queued_executions_unknown_error"] = failures(AttemptFailure::kOther);
  queue["objects_rx"] = read([](const auto& all) { return all.statements_accepted; });
  queue["objects_tx"] = sent;
  queue["num_timeout"] = flushes(FlushReason::kTime);
  // The queue is told to flush only when the node stops.
  queue["num_flush"] = flushes(FlushReason::kDrain);
}

// {"a": 1, "b": 2}
Bytes as_json(const Counts& counts) {
  Bytes text = "{";
  for (const auto& [name, count] : counts) {
    if (text.size() > 1) text += ", ";
    append_json_string(text, name);
    text += ": " + std::to_string(count);
  }
  return text += '}';
}

}  // namespace

CounterMaps counters_at_zero() {
  CounterMaps maps;
  for (const Part& part : kParts) {
    Counts& counts = maps[std::string(part.name)];
    std::istringstream names{std::string(part.counters)};
    for (std::string name; names >> name;) counts[name] = 0;
  }
  return maps;
}

void put(Counts& counts, const Counts& values) {
  for (const auto& [name, value] : values) counts[name] = value;
}

void add_store_counts(CounterMaps& maps, replica::Store& store) {
  const replica::Store::Report report = store.report();
  const snapshot::Snapshotter::Counters& snapshots = *report.snapshots;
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

CounterMaps counter_maps(LocalNode& node) {
  CounterMaps maps = counters_at_zero();
  put(maps["http"], node.counters().read());
  put(maps["store"], node.counters().read_store());
  add_queue_counts(maps["http"], maps["queue"], node.queue());
  if (node.store() != nullptr) add_store_counts(maps, *node.store());
  if (node.shown_cluster() != nullptr) add_cluster_counts(maps, *node.shown_cluster());
  node.options().process_vars.counters(maps);
  return maps;
}

void debug_vars(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  DebugVars vars;
  for (const auto& [name, counts] : counter_maps(node)) vars[name] = as_json(counts);
  node.options().process_vars.values(vars);

  const std::string_view key = request.parameters.text("key", "");
  Bytes text = "{\n";
  for (const auto& [name, value] : vars) {
    if (!key.empty() && name != key) continue;
    if (text.size() > 2) text += ",\n";
    append_json_string(text, name);
    text.append(": ").append(value);
  }
  reply->send(net::Response::json(without_secrets(text += "\n}\n")));
}

void profile(LocalNode&, net::Request, std::shared_ptr<net::Reply> reply) {
  reply->send(net::Response::text(404, "404 page not found"));
}

}  // namespace rqlite::http
