#pragma once

#include <functional>

#include "api/http/local_node.h"
#include "api/http/routing/operation.h"
#include "api/http/routing/pending_request.h"
#include "common/net/message.h"

namespace rqlite::http {

// Keeps a plain write from overtaking the queued writes that this node has accepted before it.
// The exception is a DELETE or DROP while they wait for disk space, which only it can give them.

// Whether there are any. A forwarded request has followed those of its own node.
bool has_queued_writes_ahead(const LocalNode& node, const net::Request& request);

// Flushes the queue, and calls `then` once the leader has applied those writes. If the request's
// `timeout` ends first, the client gets 503. Both run on the connection's thread.
void await_queued_writes(SharedOperation operation, Pending pending, std::function<void()> then);

}  // namespace rqlite::http
