#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "api/monitoring/reading.h"
#include "api/monitoring/writers.h"
#include "common/net/message.h"

namespace rqlite::http {

// GET /status: the state of the node, as one JSON object with sorted keys.
void status(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// GET /metrics: the metrics for Prometheus.
void metrics(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);
// The same text, but a leader does not say how far the members' logs match.
Bytes metrics_text(LocalNode& node);

// GET /debug/vars: the counters of all subsystems, and the values of the process.
void debug_vars(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);
// The counters, and the state of Raft, of the files and of the queue. Blocks on the disk.
monitoring::CounterMaps counters_and_gauges(LocalNode& node);

// The values of a sample. Blocks for a second at most. Precondition: the node is open.
monitoring::Reading read_for_sample(LocalNode& node);
// GET /metrics/metadata: the type, unit and description of each of them.
void metrics_metadata(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// GET /debug/pprof: the server does not profile itself; use `perf` or a similar tool.
void profile(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// GET /readyz: whether the node can serve, with one line for each part that can, up to the first
// that cannot.
void readiness(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
