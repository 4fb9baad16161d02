#pragma once

#include <string>

#include "api/mcp/call_context.h"
#include "api/mcp/tools.h"
#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/json/json_view.h"

namespace rqlite::mcp {

// The request for the route of a tool.
struct RouteRequest {
  std::string path = {};
  std::string query = {};  // percent-encoded
  Bytes body = {};
  std::string key = {};  // the Idempotency-Key, not checked yet; empty: none
};

// kInvalid, with a text for the model, if an argument is unknown, missing or wrong. Models often
// send null or "" for an argument that they mean to omit, so those count as omitted.
Result<RouteRequest> route_request(const Tool& tool, json::JsonView arguments,
                                   const CallContext& context = {});

}  // namespace rqlite::mcp
