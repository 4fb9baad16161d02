#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "api/mcp/tools.h"
#include "api/monitoring/writers.h"
#include "common/base/histogram.h"

namespace rqlite::http {

// Events that the client API counts itself.
enum class Counter : std::uint8_t {
  kAuthFail,
  kAuthOk,
  kBackups,
  kBoot,
  kExecuteStatements,
  kExecutions,
  kLeaderNotFound,
  kLoads,
  kMetricsMetadata,
  kMetricsSamples,
  kQueries,
  kQueryStatements,
  kQueuedExecutions,
  kQueuedExecutionsWait,
  kQueuedExecutionsWaitTimeout,
  kReadyz,
  kRequestStatements,
  kRequests,
  kSqlAnalyze,
  kStatus,
  kTlsCertFetched,
  kUi,
  kUserOptimizes,
  kUserReaps,
  kUserSnapshots,
};
inline constexpr std::size_t kCounters = static_cast<std::size_t>(Counter::kUserSnapshots) + 1;

// Outcomes of store requests that only the client API knows.
enum class StoreCounter : std::uint8_t {
  kBackups,
  kBoots,
  kLoads,
  kUserSnapshots,
  kUserSnapshotsFailed,
};
inline constexpr std::size_t kStoreCounters =
    static_cast<std::size_t>(StoreCounter::kUserSnapshotsFailed) + 1;

// Counts since the start of the process. Thread-safe.
class Counters {
 public:
  void add(Counter counter, std::uint64_t by = 1) noexcept {
    values_[static_cast<std::size_t>(counter)].fetch_add(by, std::memory_order_relaxed);
  }

  void add(StoreCounter counter) noexcept {
    of_store_[static_cast<std::size_t>(counter)].fetch_add(1, std::memory_order_relaxed);
  }

  // The time from a write's arrival until this node applied it.
  SharedHistogram write_seconds;
  // The time from a read's arrival until its last row was passed on to the client.
  SharedHistogram read_seconds;

  struct OfTool {
    std::atomic<std::uint64_t> calls{0};
    std::atomic<std::uint64_t> errors{0};
  };
  std::array<OfTool, mcp::kToolCount> tools;  // by mcp::Tool::Id
  void add_tool_metrics(monitoring::MetricsText& text) const;

  // The values of all Counters, and of all StoreCounters.
  [[nodiscard]] monitoring::Counts read() const;
  [[nodiscard]] monitoring::Counts read_store() const;

 private:
  std::array<std::atomic<std::uint64_t>, kCounters> values_{};
  std::array<std::atomic<std::uint64_t>, kStoreCounters> of_store_{};
};

}  // namespace rqlite::http
