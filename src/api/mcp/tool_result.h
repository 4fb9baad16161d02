#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "api/mcp/route_response.h"
#include "api/mcp/schema_text.h"
#include "api/mcp/tools.h"

namespace rqlite::mcp {

// What a model reads: at most kResultBytesMax bytes. The outcome comes first, and is never cut.
struct ToolResult {
  std::string text;
  bool is_error = false;
};

// What a result depends on, besides the response.
struct CallContext {
  Rights rights = {};
  bool has_key = false;
  // Below cluster level 5, a retry gets the index of its own entry, which has changed nothing.
  bool retry_names_original = true;
};

ToolResult result_of(const Tool& tool, const RouteResponse& response, const CallContext& context);

// For a call that has certainly changed nothing.
ToolResult refused_call(const Tool& tool, std::string_view why);

}  // namespace rqlite::mcp
