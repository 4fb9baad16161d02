#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// POST /db/execute?queue: puts the statements into this node's write queue, which shares log
// entries between requests.
void execute_queued(LocalNode& node, net::Request& request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
