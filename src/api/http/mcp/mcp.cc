#include "api/http/mcp/mcp.h"

#include <functional>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "api/auth/identity.h"
#include "api/auth/login.h"
#include "api/http/made_headers.h"
#include "api/http/mcp/tool_reply.h"
#include "api/http/origin_policy.h"
#include "api/http/request_options.h"
#include "api/http/routing/pending_request.h"
#include "api/http/sql/changes.h"
#include "api/mcp/protocol.h"
#include "api/mcp/route_request.h"
#include "storage/command/level.h"
#include "storage/replica/members/cluster_member.h"
#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::http {
namespace {

// A request of the same client for the route of a tool.
Pending tool_request(const Pending& call, const mcp::Tool& tool, mcp::RouteRequest route) {
  MadeHeaders headers(auth::bearer_as_basic(authorization_of(call->request())));
  headers.add_page_of(*call->request().headers);
  // A token may have become a password above, which only counts as the page's own with this type.
  if (has_login_of_page(*call->request().headers)) headers.add("Content-Type", "application/json");
  headers.add(mcp::kToolHeader, tool.name);
  headers.add("Idempotency-Key", route.key);
  net::Request request;
  request.method = tool.method;
  request.path = std::move(route.path);
  request.raw_query = std::move(route.query);
  request.body = std::move(route.body);
  request.headers = &headers;
  request.client = call->request().client;
  return make_pending(call->node(), std::move(request), call->reply());
}

// Calls `then`, on the connection's thread, with the limits under which the caller may use the
// tool: empty if there are none, and nullopt if it may not use the tool.
void find_limits(const Pending& call, const mcp::Tool& tool,
                 std::function<void(std::optional<Bytes>)> then) {
  const Pending probe = tool_request(call, tool, {.path = std::string(tool.path)});
  call->node().users().would_allow(
      std::move(probe->request()),
      [call, &tool, then = std::move(then)](const auth::Decision& decision) {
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

// One call of a tool. Runs on the connection's thread, except for finish().
class ToolCall : public std::enable_shared_from_this<ToolCall> {
 public:
  ToolCall(Pending call, mcp::CallTool message)
      : call_(std::move(call)), message_(std::move(message)), tool_(*message_.tool) {}

  void start() {
    counts().calls++;
    if (tool_.id != mcp::Tool::kSchema && tool_.id != mcp::Tool::kWrite) return run(std::nullopt);
    find_limits(call_, mcp::all_tools()[mcp::Tool::kWrite],
                std::bind_front(&ToolCall::run, shared_from_this()));
  }

 private:
  // `limits`: see mcp::Rights::to_write.
  Status prepare(const std::optional<Bytes>& limits) {
    const LocalNode& node = call_->node();
    command::User sender = node.users().sender_of(call_->request());
    context_ = {.user = std::move(sender.name),
                .rights = {.to_read = std::move(sender.limits), .to_write = limits},
                .has_history = node.is_open() && has_history(node)};
    Result<mcp::RouteRequest> route = mcp::route_request(tool_, message_.arguments, context_);
    if (!route.ok()) return route.error();
    route_ = *std::move(route);
    context_.has_key = !route_.key.empty();
    // All other writes wait for it.
    if (tool_.id == mcp::Tool::kWrite && limits && !limits->empty()) {
      route_.query += mcp::kLimitedWriteParameters;
    }
    // A follower would forward a line break in the key unchecked.
    const auto key = idempotency_key(tool_request(call_, tool_, {.key = route_.key})->request());
    return key.ok() ? Status() : key.error().with_context("the argument key");
  }

  void run(const std::optional<Bytes>& limits) {
    if (const Status status = prepare(limits); !status.ok()) {
      return finish(mcp::refused_call(tool_, status.text()));
    }
    const Pending inner = tool_request(call_, tool_, std::move(route_));
    auto then = [self = shared_from_this()](const mcp::RouteResponse& response) {
      self->finish(mcp::result_of(self->tool_, response, self->context_));
    };
    call_->node().api().handle(std::move(inner->request()),
                               make_tool_reply(call_->reply(), std::move(then)));
  }

  void finish(const mcp::ToolResult& result) const {
    if (result.is_error) counts().errors++;
    call_->reply()->send(mcp::call_response(message_.envelope, result));
  }

  [[nodiscard]] Counters::OfTool& counts() const {
    return call_->node().counters().tools[tool_.id];
  }

  const Pending call_;
  const mcp::CallTool message_;  // views the body of `call_`
  const mcp::Tool& tool_;
  mcp::RouteRequest route_;
  mcp::CallContext context_;
};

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
  std::make_shared<ToolCall>(call, std::get<mcp::CallTool>(message))->start();
}

}  // namespace rqlite::http
