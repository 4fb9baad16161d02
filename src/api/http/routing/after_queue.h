#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "api/http/routing/proxy_to_leader.h"
#include "common/net/message.h"

namespace rqlite::http {

// Keeps a plain write from overtaking the queued writes that this node has accepted before it.

// Whether there are any. A forwarded request has followed those of its own node.
bool has_queued_writes_ahead(const LocalNode& node, const net::Request& request);

// Flushes the queue, and calls write_on_leader() once the leader has applied those writes. If the
// request's `timeout` ends first, the client gets 503. Runs on the connection's thread.
void write_after_queue(LocalNode& node, net::Request&& request, std::shared_ptr<net::Reply> reply,
                       WriteHere run_here);

}  // namespace rqlite::http
