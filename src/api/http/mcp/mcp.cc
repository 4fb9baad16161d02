#include "api/http/mcp/mcp.h"

#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "api/auth/identity.h"
#include "api/auth/login.h"
#include "api/http/made_headers.h"
#include "api/http/mcp/tool_reply.h"
#include "api/http/request_options.h"
#include "api/http/routing/pending_request.h"
#include "api/mcp/protocol.h"
#include "api/mcp/route_request.h"
#include "storage/sqlite/user_limits.h"

namespace rqlite::http {
namespace {

// A request of the same client for the route of a tool.
class ToolRequest {
 public:
  ToolRequest(const net::Request& call, const mcp::Tool& tool, mcp::RouteRequest route)
      : headers_(auth::bearer_as_basic(authorization_of(call))) {
    headers_.add(mcp::kToolHeader, tool.name);
    headers_.add("Idempotency-Key", route.key);
    request_.method = tool.method;
    request_.path = std::move(route.path);
    request_.raw_query = std::move(route.query);
    request_.body = std::move(route.body);
    request_.headers = &headers_;
    request_.client = call.client;
  }
  ToolRequest(const ToolRequest&) = delete;
  ToolRequest& operator=(const ToolRequest&) = delete;

  net::Request& get() { return request_; }

 private:
  MadeHeaders headers_;
  net::Request request_;
};

// Calls `then`, on the connection's thread, with the limits under which the caller may use the
// tool: empty if there are none, and nullopt if it may not use the tool.
void find_limits(const Pending& call, const mcp::Tool& tool,
                 std::function<void(std::optional<Bytes>)> then) {
  ToolRequest probe(call->request(), tool, {std::string(tool.path), ""});
  call->node().users().would_allow(std::move(probe.get()), [call, &tool, then = std::move(then)](
                                                               const auth::Decision& decision) {
    const Bytes limits = decision.identity ? decision.identity->limits : Bytes();
    const bool is_for_writers = tool.id == mcp::Tool::kWrite || tool.id == mcp::Tool::kDryRun;
    const bool only_reads = !limits.empty() && !sqlite::UserLimits(limits).allows_writes();
    const bool may_use = decision.is_allowed() && !(is_for_writers && only_reads);
    call->reply()->post([=] { then(may_use ? std::optional(limits) : std::nullopt); });
  });
}

// `usable` has the caller's tools before number `next`.
void list_tools(const Pending& call, const mcp::Envelope& envelope, std::size_t next = 0,
                std::vector<const mcp::Tool*> usable = {}) {
  if (next == mcp::kToolCount) return call->reply()->send(mcp::list_response(envelope, usable));
  const mcp::Tool* tool = &mcp::all_tools()[next];
  find_limits(call, *tool,
              [=, usable = std::move(usable)](const std::optional<Bytes>& limits) mutable {
                if (limits) usable.push_back(tool);
                list_tools(call, envelope, next + 1, usable);
              });
}

void call_tool(PendingRequest& call, const mcp::CallTool& message, const mcp::Rights& rights) {
  const mcp::Tool& tool = *message.tool;
  Counters::OfTool& counts = call.node().counters().tools[tool.id];
  counts.calls++;
  const auto respond = [&counts, envelope = message.envelope](const mcp::ToolResult& result) {
    if (result.is_error) counts.errors++;
    return mcp::call_response(envelope, result);
  };
  const auto refuse = [&](const Status& why) {
    call.reply()->send(respond(mcp::refused_call(tool, why.text())));
  };
  Result<mcp::RouteRequest> route = mcp::route_request(tool, message.arguments);
  if (!route.ok()) return refuse(route.error());
  ToolRequest request(call.request(), tool, *std::move(route));
  // A follower would forward a line break in the key unchecked.
  if (const auto key = idempotency_key(request.get()); !key.ok()) {
    return refuse(key.error().with_context("the argument key"));
  }
  call.node().api().handle(
      std::move(request.get()),
      make_tool_reply(call.reply(), [&tool, rights, respond](const mcp::RouteResponse& response) {
        return respond(mcp::result_of(tool, response, rights));
      }));
}

}  // namespace

void serve_mcp(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  const Pending call = make_pending(node, std::move(request), std::move(reply));
  mcp::Message message = mcp::parse_message(call->request().body, *call->request().headers,
                                            node.options().identity.version);
  if (auto* response = std::get_if<net::Response>(&message)) {
    return call->reply()->send(std::move(*response));
  }
  if (const auto* list = std::get_if<mcp::ListTools>(&message)) {
    return list_tools(call, list->envelope);
  }
  const mcp::CallTool& asked = std::get<mcp::CallTool>(message);
  if (asked.tool->id != mcp::Tool::kSchema) return call_tool(*call, asked, {});
  find_limits(call, mcp::all_tools()[mcp::Tool::kWrite],
              [call, asked](std::optional<Bytes> limits) {
                call_tool(*call, asked,
                          {.to_read = call->node().users().sender_of(call->request()).limits,
                           .to_write = std::move(limits)});
              });
}

}  // namespace rqlite::http
