#include "api/monitoring/reading.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "api/monitoring/counter_kinds.h"
#include "common/base/json_text.h"
#include "common/base/text.h"

namespace rqlite::monitoring {
namespace {

// The series whose names begin with `prefix` go to `section`. With all series, a sample would be
// three times as large.
struct Selection {
  std::string_view prefix;
  std::string_view section;
};
constexpr auto kSelections = std::to_array<Selection>({
    {"rqlite_queue_", kQueueSection},
    {"rqlite_read_seconds", "metrics"},
    {"rqlite_write_seconds", "metrics"},
    {"rqlite_peer_lag_entries", "metrics"},
    {"process_", "runtime"},
});

std::string_view unit_of_series(std::string_view name) {
  if (name.ends_with("_count")) return "";
  if (name.contains("_seconds")) return "s";
  return name.contains("_bytes") ? "By" : "";
}

// The names of the counters are rqlite's, and they have no other text.
std::string describe(std::string_view part, std::string key) {
  std::ranges::replace(key, '_', ' ');
  return fmt::format("{}: {}.", part, key);
}

}  // namespace

void Reading::add_counters(const CounterMaps& maps) {
  for (const auto& [part, counts] : maps) {
    for (const auto& [key, count] : counts) {
      sections_[part][key] = {std::to_string(count), is_gauge(part, key) ? "gauge" : "counter",
                              unit_of(part, key), describe(part, key)};
    }
  }
}

void Reading::add_metrics(BytesView text) {
  std::string_view help;
  bool is_of_gauge = false;
  while (!text.empty()) {
    const std::string_view line = take_until(text, '\n');
    if (line.starts_with("# HELP ")) {
      help = line.substr(line.find(' ', sizeof "# HELP") + 1);
    } else if (line.starts_with("# TYPE ")) {
      is_of_gauge = line.ends_with(" gauge");
    }
    const auto* const selection = std::ranges::find_if(
        kSelections, [line](const Selection& each) { return line.starts_with(each.prefix); });
    const std::string_view name = line.substr(0, line.find_first_of("{ "));
    if (selection == kSelections.end() || name.ends_with("_bucket")) continue;
    const std::size_t blank = line.rfind(' ');
    sections_[std::string(selection->section)][std::string(line.substr(0, blank))] = {
        Bytes(line.substr(blank + 1)), is_of_gauge ? "gauge" : "counter", unit_of_series(name),
        std::string(help)};
  }
}

void Reading::add_role(std::string_view role) {
  sections_["raft"]["role"] = {json_string(role), "info", "", "The Raft state of this node."};
}

void Reading::add_processors(unsigned count) {
  sections_["runtime"]["num_cpu"] = {std::to_string(count), "gauge", "", "Number of CPUs."};
}

Sample Reading::sample(WallTime time) const {
  Sample sample{time, {}};
  for (const auto& [section, values] : sections_) {
    JsonMembers members;
    for (const auto& [name, value] : values) members.add_json(name, value.json);
    sample.sections.emplace(section, members.to_json());
  }
  return sample;
}

JsonTree Reading::metadata() const {
  JsonTree tree;
  for (const auto& [section, values] : sections_) {
    for (const auto& [name, value] : values) {
      JsonTree& about = tree[section][name];
      about["type"] = value.type;
      about["unit"] = value.unit;
      about["description"] = value.description;
    }
  }
  return tree;
}

}  // namespace rqlite::monitoring
