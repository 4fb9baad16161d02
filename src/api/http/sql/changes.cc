#include "api/http/sql/changes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <string>
#include <vector>

#include "services/history/service.h"

namespace rqlite::http {

void add_changes(const LocalNode& node, const sqlite::ChangeReport& report,
                 results::ResultsJson::Envelope& envelope) {
  envelope.changes = report.tables;
  envelope.schema_changed = report.schema_changed;
  std::map<std::string, std::vector<std::string>> children_of;
  for (const auto& [parent, child] : report.orphaned) children_of[parent].push_back(child);
  for (const auto& [parent, children] : children_of) {
    envelope.warnings.push_back(
        fmt::format("Foreign keys are off, so no cascade runs. Rows of {} keep referring to the "
                    "old keys of {}, "
                    "and pass to any new row that gets such a key.",
                    fmt::join(children, ", "), parent));
  }
  std::vector<std::string> unchecked;
  unchecked.reserve(report.unchecked.size());
  for (const auto& [parent, child] : report.unchecked) {
    unchecked.push_back(fmt::format("from {} to {}", child, parent));
  }
  if (!unchecked.empty()) {
    envelope.warnings.push_back(fmt::format(
        "Foreign keys are off, so nothing checks the references {}.", fmt::join(unchecked, ", ")));
  }
  if ((report.schema_changed || !report.tables.empty()) && !has_history(node)) {
    envelope.warnings.emplace_back("History is off or paused, so this write cannot be undone.");
  }
}

bool has_history(const LocalNode& node) { return node.history().recorder().report().is_recording; }

}  // namespace rqlite::http
