#pragma once

#include <memory>
#include <string_view>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

inline constexpr std::string_view kMcpPath = "/mcp";

// POST /mcp. A tool call enters the API again, as a request of the same client for the tool's
// route. So permissions, forwarding, memory limits and /activity apply as to any other request.
void serve_mcp(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
