#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "api/monitoring/writers.h"
#include "api/otlp/exporter.h"
#include "common/base/clock.h"
#include "common/base/status.h"
#include "common/json/json_tree.h"
#include "rqlited/flags/options.h"

namespace rqlite::rqlited {

// Fails if a certificate or the key for the collector cannot be used, which the exporter itself
// reads only when it connects, or if a variable of OpenTelemetry is malformed.
Status check_otlp_settings(const Options& options, const Clock& clock);

// -otlp-endpoint. Without it, all methods do nothing.
//
// Threads: the main thread, except that add_to() may run on any.
class ExportedMetrics {
 public:
  // Create it before anything is counted. Both must outlive *this.
  ExportedMetrics(const Options& options, const Clock& clock);

  // Sends what `counters` returns at each interval. Another thread calls it until stop().
  void start(std::function<monitoring::CounterMaps()> counters);
  // Reads the counters for the last time. Call it before the store closes, which has some of them.
  void stop();
  // Sends them. Call it last, because it may wait some seconds for the collector.
  void send_last();

  // For /status and /debug/vars.
  void add_to(json::JsonTree& tree) const;
  void add_to(monitoring::CounterMaps& maps) const;

 private:
  [[nodiscard]] otlp::Exporter::Report report() const;

  const Options& options_;
  const Clock& clock_;
  const WallTime created_at_;
  std::unique_ptr<otlp::Exporter> exporter_;  // null: not started
  std::atomic<bool> has_started_{false};      // other threads may then use `exporter_`
  std::atomic<bool> is_running_{false};
};

}  // namespace rqlite::rqlited
