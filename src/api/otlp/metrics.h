#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace rqlite::otlp {

// The counters of each part of the server, by the part's name.
using CounterMaps =
    std::map<std::string, std::map<std::string, std::uint64_t, std::less<>>, std::less<>>;

struct Metric {
  std::string name;
  std::string_view unit;  // as UCUM writes it; empty: it counts events
  bool is_gauge = false;  // false: a sum that only grows
  std::uint64_t value = 0;
};

// One metric for each counter, called "rqlite.<part>.<counter>". Dashboards for rqlite know the
// names, kinds and units.
[[nodiscard]] std::vector<Metric> metrics_of(const CounterMaps& maps);

}  // namespace rqlite::otlp
