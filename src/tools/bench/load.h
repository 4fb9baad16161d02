#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"
#include "tools/bench/latencies.h"

namespace rqlite::bench {

// What to send. Each connection sends its next request when it has the response to the last one.
struct Load {
  std::string address;  // "host:port"
  std::string target;   // path and query, encoded
  Bytes body;           // JSON
  bool is_queued = false;
  std::int64_t requests = 1;      // in total
  Nanos duration = Nanos::max();  // no request is sent after it
  std::int64_t connections = 1;
  std::int64_t threads = 1;  // at most `connections`
};

struct Measurement {
  Latencies latencies;  // of all requests that were answered
  Nanos duration{0};    // with one connection, the sum of the latencies
};

// Sends the requests and blocks until they are answered. If one fails, returns why, and abandons
// the others. Soon after `interrupted` becomes true, abandons the requests that wait for responses
// and returns what it has measured so far.
//
// Calls `progress` after each response with the number of responses and the latest latency, on any
// of the load's threads.
using Progress = std::function<void(std::int64_t completed, Nanos latest)>;
Result<Measurement> run_load(const Load& load, const std::atomic<bool>& interrupted,
                             const Progress& progress);

}  // namespace rqlite::bench
