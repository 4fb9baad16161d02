#include "api/http/counters.h"

#include <string>
#include <string_view>

namespace rqlite::http {
namespace {

// In the order of Counter.
constexpr std::array<std::string_view, kCounters> kNames = {
    "auth_fail",
    "auth_ok",
    "backups",
    "boot",
    "execute_stmts_rx",
    "executions",
    "leader_not_found",
    "loads",
    "num_metrics_metadata",
    "num_metrics_samples",
    "queries",
    "query_stmts_rx",
    "queued_executions",
    "queued_executions_wait",
    "queued_executions_wait_timeout",
    "num_readyz",
    "request_stmts_rx",
    "requests",
    "sql_analyze",
    "num_status",
    "tls_cert_fetched",
    "ui",
    "user_optimizes",
    "user_reaps",
    "user_snapshots",
};

// In the order of StoreCounter.
constexpr std::array<std::string_view, kStoreCounters> kStoreNames = {
    "num_backups", "num_boots", "num_loads", "num_user_snapshots", "num_user_snapshots_failed",
};

}  // namespace

void Counters::add_tool_metrics(monitoring::MetricsText& text) const {
  const auto add_samples = [&](std::atomic<std::uint64_t> OfTool::* count) {
    for (const mcp::Tool& tool : mcp::all_tools()) {
      text.sample((tools[tool.id].*count).load(), "tool=\"" + std::string(tool.name) + '"');
    }
  };
  text.counter("rqlite_mcp_calls_total", "Tool calls that this node received.");
  add_samples(&OfTool::calls);
  text.counter("rqlite_mcp_errors_total", "Tool calls whose result was an error.");
  add_samples(&OfTool::errors);
}

monitoring::Counts Counters::read() const {
  monitoring::Counts counts;
  for (std::size_t i = 0; i < kCounters; i++) {
    counts.emplace(kNames[i], values_[i].load(std::memory_order_relaxed));
  }
  return counts;
}

monitoring::Counts Counters::read_store() const {
  monitoring::Counts counts;
  for (std::size_t i = 0; i < kStoreCounters; i++) {
    counts.emplace(kStoreNames[i], of_store_[i].load(std::memory_order_relaxed));
  }
  return counts;
}

}  // namespace rqlite::http
