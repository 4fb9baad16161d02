#include "api/http/routing/proxy_to_leader.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <utility>

#include "api/http/activity.h"
#include "api/http/request_options.h"
#include "cluster/forwarding/relay.h"
#include "cluster/peer/peer_protocol.h"
#include "cluster/port/cluster.h"
#include "services/requests/statements.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {
namespace {

constexpr std::int64_t kAttemptsMax = 100;
// With less time than this, a forwarded write would only get an unknown outcome.
constexpr Nanos kLastAttempt = std::chrono::milliseconds(250);

// Asks the leader for its address for clients, and redirects the client there.
void redirect(PendingRequest& pending, const ProxyOptions& options) {
  LocalNode& node = pending.node();
  const auto no_leader = [fail = options.redirect_can_fail ? options.on_failure : nullptr,
                          &counters = node.counters()] {
    if (fail) return fail({Code::kNoLeader, "leader not found"});
    counters.add(Counter::kLeaderNotFound);
    return net::Response::text(500, "leader not found");
  };
  const std::optional<replica::Leader> leader = node.member().leader();
  if (!leader) return pending.reply()->send(no_leader());
  node.cluster()->ask_meta(
      leader->member.raft_address, timeout_of(pending.request().parameters),
      [target = forwarding::target_of(pending.request()), reply = pending.reply(), no_leader,
       type = options.redirect_type](const Result<peer::NodeMeta>& meta) {
        if (!meta.ok()) return reply->send(no_leader());
        net::Response response = net::Response::bare(301, type);
        response.headers.emplace_back("Location", meta->api_url + target);
        reply->send(std::move(response));
      });
}

Nanos proxy_timeout(PendingRequest& pending, forwarding::Repeat repeat, bool is_long) {
  const net::Parameters& parameters = pending.request().parameters;
  if (is_long && parameters.duration("timeout", {}) <= Nanos(0)) return Nanos::max();
  const Nanos timeout = timeout_of(parameters);
  const std::optional<TimePoint> deadline = pending.deadline();
  // A request that cannot be repeated gets its whole time, even if it has waited before.
  if (!deadline || repeat == forwarding::Repeat::kOnce) return timeout;
  return std::min(timeout, std::max(*deadline - pending.node().clock().now(), kLastAttempt));
}

// Lets /activity end a forwarded read as the disconnection of its client would.
void let_operator_stop(const std::shared_ptr<net::Reply>& reply, const std::stop_source& cancel,
                       ProxyOptions& options) {
  reply->stop_switch().connect(cancel);
  options.on_failure = [reply, respond = std::move(options.on_failure)](const Status& why) {
    return respond(reply->stop_switch().is_on() ? invalid(kStopped) : why);
  };
}

}  // namespace

bool wants_redirect(LocalNode& node, const net::Request& request) {
  if (!request.parameters.has("redirect")) return false;
  const std::optional<replica::Leader> leader = node.member().leader();
  return !leader || !leader->is_self;
}

void redirect_to_leader(const SharedOperation& operation, PendingRequest& pending) {
  redirect(pending, operation->proxy_options(pending.node(), pending.request()));
}

void proxy_to_leader(const SharedOperation& operation, PendingRequest& pending,
                     forwarding::Repeat repeat, Nanos within) {
  LocalNode& node = pending.node();
  net::Request& request = pending.request();
  ProxyOptions options = operation->proxy_options(node, request);
  const auto attempts =
      std::clamp<std::int64_t>(request.parameters.number("retries", 0), 1, kAttemptsMax);
  const forwarding::RetryPolicy::Terms terms{
      .repeat = repeat,
      .timeout = proxy_timeout(pending, repeat, options.is_long),
      .within = within,
      .attempts = static_cast<int>(attempts),
      .needs_new_connection = options.body != nullptr || options.is_long};
  const forwarding::RequestKind kind = forwarding::kind_of(request.path);
  auto run_here = [&node, operation](net::Request same, std::shared_ptr<net::Reply> reply,
                                     const std::optional<command::Origin>& origin,
                                     OnRejected on_rejected) {
    operation->run(node, same, std::move(reply), {origin, std::move(on_rejected)});
  };
  const bool ends_with_client =
      options.ends_with_client ||
      (operation->runs_reads &&
       requests::surely_reads(operation->statements(node, request).value_or("")));
  std::stop_source cancel(std::nostopstate);
  if (ends_with_client) {
    cancel = std::stop_source();
    pending.reply()->on_gone([cancel]() mutable { cancel.request_stop(); });
    // A job of history has a route of its own for that.
    if (!options.is_long) let_operator_stop(pending.reply(), cancel, options);
  }
  forwarding::HttpRequest::Parts parts{.request = std::move(request),
                                       .body = std::move(options.body),
                                       .reply = pending.reply(),
                                       .run_here = std::move(run_here),
                                       .on_failure = std::move(options.on_failure)};
  node.cluster()->leader_proxy().forward(
      kind, terms,
      std::make_unique<forwarding::HttpRequest>(node.cluster()->relay(), std::move(parts)),
      cancel.get_token());
}

}  // namespace rqlite::http
