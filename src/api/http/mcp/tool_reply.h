#pragma once

#include <functional>
#include <memory>

#include "api/mcp/route_response.h"
#include "common/net/message.h"

namespace rqlite::http {

using OnRouteResponse = std::function<void(const mcp::RouteResponse&)>;

// Returns the reply for a tool's route, which shares the connection of `reply`. It collects the
// route's response for `then`, which runs at most once, on any thread. It ends a read that has more
// rows than a result can show.
std::shared_ptr<net::Reply> make_tool_reply(std::shared_ptr<net::Reply> reply,
                                            OnRouteResponse then);

}  // namespace rqlite::http
