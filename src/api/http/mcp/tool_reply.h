#pragma once

#include <functional>
#include <memory>

#include "api/mcp/route_response.h"
#include "common/net/message.h"

namespace rqlite::http {

using TranslateResponse = std::function<net::Response(const mcp::RouteResponse&)>;

// Returns the reply for a tool's route. It collects the route's response, and sends its translation
// through `reply`, from any thread. It ends a read that has more rows than a result can show.
std::shared_ptr<net::Reply> make_tool_reply(std::shared_ptr<net::Reply> reply,
                                            TranslateResponse translate);

}  // namespace rqlite::http
