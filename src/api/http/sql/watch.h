#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// GET and POST /db/watch: sends the response of /db/query as a server-sent event, and again
// whenever it changes. `reply` must come from reply_for_event_source().
void watch_query(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// A browser's EventSource never reconnects after any status but 200. So this turns a
// refusal that will pass, 503 or 429, into a stream with the one event `unavailable`.
net::Response for_event_source(net::Response response);
// Returns a reply that does so with its response.
std::shared_ptr<net::Reply> reply_for_event_source(std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
