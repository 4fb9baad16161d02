// A message of MCP, from its parser to the request for a route; and the same bytes as the response
// of each tool's route.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <variant>
#include <vector>

#include "api/mcp/protocol.h"
#include "api/mcp/route_request.h"
#include "common/base/check.h"
#include "common/json/json.h"
#include "common/net/parameters.h"

namespace rqlite::mcp {
namespace {

// Those of a call of `write`, or none.
class CallHeaders final : public net::Headers {
 public:
  explicit CallHeaders(bool is_modern) : is_modern_(is_modern) {}

  [[nodiscard]] std::vector<std::string_view> values(std::string_view name) const override {
    if (!is_modern_) return {};
    if (name == kToolHeader) return {"write"};
    return {name == "Mcp-Method" ? "tools/call" : "2026-07-28"};
  }
  [[nodiscard]] std::shared_ptr<const net::Headers> keep() const override {
    return std::make_shared<CallHeaders>(is_modern_);
  }

 private:
  const bool is_modern_;
};

void try_as_message(BytesView text, bool is_modern) {
  const Message message = parse_message(text, CallHeaders(is_modern), "v1");
  if (const auto* response = std::get_if<net::Response>(&message)) {
    CHECK(response->status == 202 || check_json(response->body).ok());
  }
  const auto* call = std::get_if<CallTool>(&message);
  if (call == nullptr) return;
  const Result<RouteRequest> request = route_request(*call->tool, call->arguments);
  if (!request.ok()) {
    const ToolResult refusal = refused_call(*call->tool, request.error().text());
    CHECK(check_json(call_response(call->envelope, refusal).body).ok());
    return;
  }
  CHECK(request->path.find_first_of("/?", call->tool->path.size()) == std::string::npos);
  CHECK(net::percent_decode(request->query, true).ok());
  CHECK(request->body.empty() || check_json(request->body).ok());
}

void try_as_response(BytesView text) {
  const RouteResponse response(net::Response::json(Bytes(text)));
  for (const Tool& tool : all_tools()) {
    CHECK(result_of(tool, response, {}).text.size() <= kResultBytesMax);
  }
}

}  // namespace
}  // namespace rqlite::mcp

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  rqlite::mcp::try_as_message(text, false);
  rqlite::mcp::try_as_message(text, true);
  rqlite::mcp::try_as_response(text);
  return 0;
}
