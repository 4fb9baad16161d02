#pragma once

#include <string>
#include <string_view>

#include "api/mcp/call_context.h"
#include "api/mcp/route_response.h"
#include "api/mcp/tools.h"

namespace rqlite::mcp {

// What a model reads: at most kResultBytesMax bytes. The outcome comes first, and is never cut.
struct ToolResult {
  std::string text;
  bool is_error = false;
};

ToolResult result_of(const Tool& tool, const RouteResponse& response, const CallContext& context);

// For a call that has certainly changed nothing.
ToolResult refused_call(const Tool& tool, std::string_view why);

}  // namespace rqlite::mcp
