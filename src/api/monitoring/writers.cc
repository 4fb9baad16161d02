#include "api/monitoring/writers.h"

#include <fmt/format.h>

#include <sstream>
#include <utility>

namespace rqlite::monitoring {
namespace {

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
     "num_stepdown_req num_promote_node_req num_demote_node_req num_unauthorized_req "
     "num_request_too_large num_conn_short_read"},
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
     "queued_executions_ok queued_executions_retry_limited queued_executions_unknown_error"},
    {"mux", "num_connections_handled num_tls_cert_fetched num_unregistered_handlers"},
    {"otlp", "export_errors exports"},
    {"proto",
     "num_compressed_bytes num_compressed_requests num_compression_misses num_precompressed_bytes "
     "num_requests num_uncompressed_bytes num_uncompressed_requests"},
    {"proxy",
     "remote_backups remote_executions remote_executions_failed remote_loads remote_queries "
     "remote_queries_failed remote_remove_node remote_requests remote_requests_failed "
     "remote_stepdowns remote_promote_node remote_demote_node"},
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
     "num_demotes num_ignored_demotes num_ignored_promotes num_promotes "
     "num_commands_skipped num_rejected_joins "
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

void MetricsText::begin(std::string_view name, std::string_view help, std::string_view type) {
  name_ = name;
  text_ += fmt::format("# HELP {} {}\n# TYPE {} {}\n", name, help, name, type);
}

void MetricsText::line(std::string_view suffix, std::string_view labels, Value value) {
  text_.append(name_).append(suffix);
  if (!labels.empty()) text_.append("{").append(labels).append("}");
  // The shortest digits that read back as the same number.
  text_ += fmt::format(" {}\n", value.number);
}

void MetricsText::counter(std::string_view name, std::string_view help, Value value) {
  counter(name, help);
  sample(value);
}

void MetricsText::gauge(std::string_view name, std::string_view help, Value value) {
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
         count);
  }
  line("_sum", {}, histogram.sum());
  line("_count", {}, count);
}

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

Bytes debug_vars_text(const CounterMaps& maps, DebugVars vars, std::string_view key) {
  for (const auto& [name, counts] : maps) vars.try_emplace(name, as_json(counts));
  Bytes text = "{\n";
  for (const auto& [name, value] : vars) {
    if (!key.empty() && name != key) continue;
    if (text.size() > 2) text += ",\n";
    append_json_string(text, name);
    text.append(": ").append(value);
  }
  return text += "\n}\n";
}

JsonTree counts_of(const std::vector<TopList::Entry>& entries, const std::string& name,
                   const std::string& count) {
  std::vector<JsonTree> list;
  for (const auto& [who, times] : entries) {
    JsonTree& each = list.emplace_back();
    each[name] = who;
    each[count] = times;
  }
  return JsonTree::array(std::move(list));
}

}  // namespace rqlite::monitoring
