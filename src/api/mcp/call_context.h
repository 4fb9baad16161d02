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
};

}  // namespace rqlite::mcp
