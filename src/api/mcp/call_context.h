#pragma once

#include <string>

#include "api/mcp/schema_text.h"

namespace rqlite::mcp {

// What the request and the result of a call depend on, besides its arguments and the response.
struct CallContext {
  std::string user = {};  // as history names the caller
  Rights rights = {};
  bool has_history = true;
  bool has_key = false;
  // Below cluster level 5, a retry gets the index of its own entry, which has changed nothing.
  bool retry_names_original = true;
  // Below level 6, history cannot tell the writes of tools from the other ones of their user.
  bool marks_tool_requests = true;
};

}  // namespace rqlite::mcp
