#include "api/monitoring/subsystems.h"

namespace rqlite::monitoring {

void add_client_metrics(MetricsText& text, const net::Server::Report& port,
                        const MemoryBudget::Report& memory) {
  text.gauge("rqlite_http_connections", "Open client connections.", port.connections);
  text.counter("rqlite_http_turned_away_total",
               "Client connections refused or evicted at the connection limit.", port.turned_away);
  text.gauge("rqlite_large_requests_bytes", "Size of the large requests and results in memory.",
             memory.bytes);
  text.counter("rqlite_large_requests_refused_total",
               "Requests that got a 503, because -request-memory was used up.", memory.refusals);
  text.counter("rqlite_large_requests_waits_total",
               "Times that a read waited for memory under -request-memory.", memory.waits);
}

}  // namespace rqlite::monitoring
