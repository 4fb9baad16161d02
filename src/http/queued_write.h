#pragma once

#include <memory>

#include "http/local_node.h"
#include "net/message.h"

namespace rqlite::http {

// POST /db/execute?queue: puts the statements into this node's write queue, which shares log
// entries between requests.
void execute_queued(LocalNode& node, net::Request& request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
