#pragma once

#include <string>
#include <utility>
#include <vector>

#include "api/otlp/metrics.h"
#include "common/base/clock.h"
#include "common/base/status.h"
#include "common/curl/client.h"

namespace rqlite::otlp {

// OTLP over gRPC. Its calls are requests of HTTP/2, so an HTTP client is enough for them.

// The node whose metrics are sent.
struct Sender {
  std::string node_id;
  std::string version;
  WallTime started_at;        // when all counters were 0
  std::string database = {};  // its name; empty: it has none
  // More attributes of the resource, as names and values. The node's own take precedence.
  std::vector<std::pair<std::string, std::string>> attributes = {};
};

// The call that sends `metrics`, as they were at `now`, to the collector at `address`, "host:port".
[[nodiscard]] curl::Request export_request(const std::string& address, bool uses_tls,
                                           const std::vector<Metric>& metrics, const Sender& sender,
                                           WallTime now);

// An error unless the collector has accepted all metrics.
Status outcome_of(const curl::Response& response);

}  // namespace rqlite::otlp
