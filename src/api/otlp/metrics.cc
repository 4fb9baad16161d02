#include "api/otlp/metrics.h"

#include "api/monitoring/counter_kinds.h"

namespace rqlite::otlp {

std::vector<Metric> metrics_of(const CounterMaps& maps) {
  std::vector<Metric> metrics;
  for (const auto& [part, counters] : maps) {
    for (const auto& [key, value] : counters) {
      metrics.push_back({"rqlite." + part + "." + key, monitoring::unit_of(part, key),
                         monitoring::is_gauge(part, key), value});
    }
  }
  return metrics;
}

}  // namespace rqlite::otlp
