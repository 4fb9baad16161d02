#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// GET /metrics/samples: this node's metrics of the last half hour.
void metrics_samples(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
