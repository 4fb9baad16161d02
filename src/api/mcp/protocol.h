#pragma once

#include <cstddef>
#include <string_view>
#include <variant>
#include <vector>

#include "api/mcp/tool_result.h"
#include "api/mcp/tools.h"
#include "common/base/bytes.h"
#include "common/json/json_view.h"
#include "common/net/message.h"

namespace rqlite::mcp {

// Streamable HTTP without sessions, in two generations. A legacy client begins with `initialize`.
// A modern one, from revision 2026-07-28 on, names its revision in the `_meta` of each request.

inline constexpr std::size_t kMessageBytesMax = 1 << 20;
// Modern clients repeat the name of the tool in this header field.
inline constexpr std::string_view kToolHeader = "Mcp-Name";
// All header fields of the protocol, for the preflight request of a browser.
inline constexpr std::string_view kProtocolHeaders = "MCP-Protocol-Version, Mcp-Method, Mcp-Name";

// What a response must know of its request.
struct Envelope {
  Bytes id = {};  // as JSON; empty: unknown
  bool is_modern = false;
};

struct ListTools {
  Envelope envelope;
};
struct CallTool {
  Envelope envelope;
  const Tool* tool = nullptr;
  json::JsonView arguments;  // an object or nothing; a view of the request's body
};

// Returns what the message asks of the database, or else the response to it.
using Message = std::variant<net::Response, ListTools, CallTool>;
Message parse_message(BytesView body, const net::Headers& headers, std::string_view server_version);

net::Response list_response(const Envelope& envelope, const std::vector<const Tool*>& tools);
net::Response call_response(const Envelope& envelope, const ToolResult& result);

// Refusals of a request whose body has not been read.
net::Response too_large();
net::Response unauthorized(std::string_view why);

}  // namespace rqlite::mcp
