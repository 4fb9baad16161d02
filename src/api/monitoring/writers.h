#pragma once

#include <chrono>
#include <concepts>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/histogram.h"
#include "common/base/top_list.h"
#include "common/json/json_tree.h"

namespace rqlite::monitoring {

using json::JsonTree;

// Writes metrics in Prometheus' text format, version 0.0.4: a HELP and a TYPE line for each metric,
// then its samples.
class MetricsText {
 public:
  // Converts implicitly from a number, or from a duration to seconds.
  struct Value {
    template <std::convertible_to<double> Number>
    Value(const Number& value) : number(static_cast<double>(value)) {}
    template <typename Rep, typename Period>
    Value(std::chrono::duration<Rep, Period> time)
        : number(std::chrono::duration<double>(time).count()) {}
    double number;
  };

  // Begins a metric, to which the next samples belong. `help` is one line. A counter's name ends in
  // _total.
  void counter(std::string_view name, std::string_view help) { begin(name, help, "counter"); }
  void gauge(std::string_view name, std::string_view help) { begin(name, help, "gauge"); }

  // Adds a sample to the current metric. `labels` are in the text format: `reason="full"`.
  void sample(Value value, std::string_view labels = {}) { line({}, labels, value); }

  // Adds a whole metric.
  void counter(std::string_view name, std::string_view help, Value value);
  void gauge(std::string_view name, std::string_view help, Value value);
  void histogram(std::string_view name, std::string_view help, const Histogram& histogram);

  [[nodiscard]] Bytes take() && { return std::move(text_); }

 private:
  void begin(std::string_view name, std::string_view help, std::string_view type);
  void line(std::string_view suffix, std::string_view labels, Value value);

  Bytes text_;
  std::string name_;
};

// By name.
using Counts = std::map<std::string, std::uint64_t, std::less<>>;
// The counters of each part of the server, by the part's name.
using CounterMaps = std::map<std::string, Counts, std::less<>>;

// All counters of GET /debug/vars, at zero, so that collectors always find them, even those that
// this server never counts.
[[nodiscard]] CounterMaps counters_at_zero();

// Sets the counters in `values`.
void put(Counts& counts, const Counts& values);

// Values by name, each as JSON.
using DebugVars = std::map<std::string, Bytes, std::less<>>;
// The body of /debug/vars, in the format that collectors expect; only `key`, unless it is empty.
Bytes debug_vars_text(const CounterMaps& maps, DebugVars vars, std::string_view key);

// A list such as [{"table": "t", "rows": 5}].
JsonTree counts_of(const std::vector<TopList::Entry>& entries, const std::string& name,
                   const std::string& count);

template <typename Strings>
JsonTree list_of(const Strings& strings) {
  return JsonTree::array(std::vector<JsonTree>(strings.begin(), strings.end()));
}

}  // namespace rqlite::monitoring
