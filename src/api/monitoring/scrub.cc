#include "api/monitoring/subsystems.h"
#include "common/base/duration.h"
#include "common/json/dates.h"

namespace rqlite::monitoring {

void add_findings(JsonTree& tree, const scrub::Scrubber::Report& report) {
  tree["differing"] = JsonTree();
  for (const auto& [node, tables] : report.damaged) tree["differing"][node] = list_of(tables);
  tree["disputed"] = list_of(report.disputed);
  tree["damaged"] = JsonTree();
  for (const auto& [table, finding] : report.findings) {
    tree["damaged"][table] = finding;
  }
  tree["left_out"] = list_of(report.left_out);
}

JsonTree scrub_status(const replica::Damage::Report& damage, scrub::Scrubber& scrubber) {
  const scrub::Scrubber::Report report = scrubber.report();
  JsonTree tree;
  tree["running"] = report.is_running;
  tree["parts_compared"] = report.parts;
  tree["runs"] = report.runs;
  tree["unfinished_runs"] = report.failures;
  if (report.last) {
    tree["last_ended"] = json::date_of_time(*report.last);
    tree["last_duration"] = format_duration(report.last_took);
  }
  add_findings(tree, report);
  tree["tables_to_replace"] = list_of(damage.tables);
  tree["replacements"] = damage.repaired;
  return tree;
}

void add_damage_metrics(MetricsText& text, const replica::Damage::Report& damage) {
  text.gauge(
      "rqlite_database_differs",
      "1 while this node's database has diverged from the other members and awaits replacement.",
      damage.tables.empty() ? 0 : 1);
  text.counter("rqlite_database_differences_total",
               "Scrubs that found that this node's database had diverged.", damage.found);
  text.counter("rqlite_database_replacements_total",
               "Times that this node's database was replaced because it had diverged.",
               damage.repaired);
}

}  // namespace rqlite::monitoring
