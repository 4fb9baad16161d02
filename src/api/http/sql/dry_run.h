#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// POST /db/dry-run: tells what /db/request would do, or with `script`, /db/script. Stores nothing.
// The response has `changes` only if the request has run to its end.
void dry_run(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
