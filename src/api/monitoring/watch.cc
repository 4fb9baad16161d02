#include "api/monitoring/subsystems.h"

namespace rqlite::monitoring {

void add_watch_metrics(MetricsText& text, const watch::Groups::Report& report) {
  text.gauge("rqlite_watch_streams", "Open streams of live queries.", report.streams);
  text.gauge("rqlite_watch_groups", "Different live queries.", report.groups);
  text.counter("rqlite_watch_runs_total", "Runs of live queries.", report.runs);
  text.gauge("rqlite_watch_delay_seconds", "Longest current wait of a live query that is due.",
             report.delay);
  text.gauge("rqlite_watch_memory_bytes", "Memory for live queries and their unsent events.",
             report.bytes);
}

}  // namespace rqlite::monitoring
