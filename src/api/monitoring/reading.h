#pragma once

#include <map>
#include <string>
#include <string_view>

#include "api/monitoring/samples.h"
#include "api/monitoring/writers.h"
#include "common/base/bytes.h"
#include "common/base/clock.h"

namespace rqlite::monitoring {

// The section of a sample with the metrics of the write queue.
inline constexpr std::string_view kQueueSection = "queue.metrics";

// The values of one sample, each with what /metrics/metadata says about it.
class Reading {
 public:
  // Adds each part as a section.
  void add_counters(const CounterMaps& maps);
  // Adds some series of a MetricsText under their names and labels: those of the write queue, of
  // the process, of latency and of the members' lag. A histogram gives only its sum and count.
  void add_metrics(BytesView text);
  void add_role(std::string_view role);
  void add_processors(unsigned count);

  [[nodiscard]] Sample sample(WallTime time) const;
  // The type, unit and description of each value, by section and name.
  [[nodiscard]] JsonTree metadata() const;

 private:
  struct Value {
    Bytes json;
    std::string_view type;  // "counter", "gauge" or "info"
    std::string_view unit;
    std::string description;
  };

  std::map<std::string, std::map<std::string, Value>> sections_;
};

}  // namespace rqlite::monitoring
