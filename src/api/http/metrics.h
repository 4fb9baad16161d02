#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "api/http/counters.h"
#include "common/base/bytes.h"
#include "common/base/histogram.h"
#include "common/net/message.h"

namespace rqlite::replica {
class Store;
}

namespace rqlite::http {

class LocalNode;

// Converts values for Prometheus: counts to numbers, times to seconds.
inline double metric_value(std::uint64_t count) { return static_cast<double>(count); }
template <typename Rep, typename Period>
double metric_value(std::chrono::duration<Rep, Period> time) {
  return std::chrono::duration<double>(time).count();
}

// Writes metrics in Prometheus' text format, version 0.0.4: a HELP and a TYPE line for each metric,
// then its samples.
class MetricsText {
 public:
  // Begins a metric, to which the next samples belong. `help` is one line. A counter's name ends in
  // _total.
  void counter(std::string_view name, std::string_view help) { begin(name, help, "counter"); }
  void gauge(std::string_view name, std::string_view help) { begin(name, help, "gauge"); }

  // Adds a sample to the current metric. `labels` are in the text format: `reason="full"`.
  void sample(double value, std::string_view labels = {});

  // Adds a whole metric.
  void counter(std::string_view name, std::string_view help, double value);
  void gauge(std::string_view name, std::string_view help, double value);
  void histogram(std::string_view name, std::string_view help, const Histogram& histogram);

  [[nodiscard]] Bytes take() && { return std::move(text_); }

 private:
  void begin(std::string_view name, std::string_view help, std::string_view type);
  void line(std::string_view suffix, std::string_view labels, double value);

  Bytes text_;
  std::string name_;
};

// GET /metrics: the metrics for Prometheus.
void metrics(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);
// The same text, but a leader does not say how far the members' logs match.
Bytes metrics_text(LocalNode& node);

// The counters of each part of the server, by the part's name.
using CounterMaps = std::map<std::string, Counts, std::less<>>;

// All counters of GET /debug/vars, at zero, so that collectors always find them, even those that
// this server never counts.
[[nodiscard]] CounterMaps counters_at_zero();

// Sets the counters in `values`.
void put(Counts& counts, const Counts& values);

// Adds the store's counters to the maps `store`, `db`, `snapshot` and `proto`.
void add_store_counts(CounterMaps& maps, replica::Store& store);

// Values by name, each as JSON.
using DebugVars = std::map<std::string, Bytes, std::less<>>;
// Adds what neither the store nor the queue nor the API has: counters to these parts, and values.
struct ProcessVars {
  std::function<void(CounterMaps&)> counters;
  std::function<void(DebugVars&)> values;
};

// The counters of all parts.
CounterMaps counter_maps(LocalNode& node);

// GET /debug/vars: these counters and the values of ProcessVars, in the format that collectors
// expect.
void debug_vars(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// GET /debug/pprof: the server does not profile itself; use `perf` or a similar tool.
void profile(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
