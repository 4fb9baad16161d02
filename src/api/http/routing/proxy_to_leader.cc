#include "api/http/routing/proxy_to_leader.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "api/http/request_options.h"
#include "cluster/peer/peer_protocol.h"
#include "cluster/port/cluster.h"
#include "storage/replica/cluster_member.h"

namespace rqlite::http {
namespace {

using forwarding::Repeat;

constexpr std::int64_t kAttemptsMax = 100;
// With less time than this, a forwarded write would only get an unknown outcome.
constexpr Nanos kLastAttempt = std::chrono::milliseconds(250);

net::Response no_leader_to_redirect_to(Counters& counters) {
  counters.add(Counter::kLeaderNotFound);
  return net::Response::text(500, "leader not found");
}

bool wants_redirect(LocalNode& node, const net::Request& request) {
  if (!request.parameters.has("redirect")) return false;
  const std::optional<replica::Leader> leader = node.member().leader();
  return !leader || !leader->is_self;
}

// Asks the leader for its address for clients, and redirects the client there.
void redirect(const ProxiedRequest& proxied) {
  const std::optional<replica::Leader> leader = proxied.node.member().leader();
  if (!leader) return proxied.reply->send(no_leader_to_redirect_to(proxied.node.counters()));
  proxied.node.cluster()->ask_meta(
      leader->member.raft_address, timeout_of(proxied.request.parameters),
      [target = forwarding::target_of(proxied.request), reply = proxied.reply,
       type = proxied.preset_type,
       &counters = proxied.node.counters()](const Result<peer::NodeMeta>& meta) {
        if (!meta.ok()) return reply->send(no_leader_to_redirect_to(counters));
        net::Response response = net::Response::bare(301, type);
        response.headers.emplace_back("Location", meta->api_url + target);
        reply->send(std::move(response));
      });
}

}  // namespace

bool is_for_leader(LocalNode& node, const net::Request& request, Repeat repeat) {
  if (!node.is_open() || request.is_forwarded) return false;
  return node.cluster()->forwarder().forwards(repeat) || wants_redirect(node, request);
}

void proxy_to_leader(ProxiedRequest proxied) {
  LocalNode& node = proxied.node;
  const net::Request& request = proxied.request;
  if (wants_redirect(node, request)) return redirect(proxied);
  const auto attempts =
      std::clamp<std::int64_t>(request.parameters.number("retries", 0), 1, kAttemptsMax);
  Nanos timeout = timeout_of(request.parameters);
  if (proxied.is_long && request.parameters.duration("timeout", {}) <= Nanos(0)) {
    timeout = Nanos::max();
  }
  if (proxied.deadline) {
    timeout = std::min(timeout, std::max(*proxied.deadline - node.clock().now(), kLastAttempt));
  }
  const forwarding::RetryPolicy::Terms terms{
      .repeat = proxied.repeat,
      .timeout = timeout,
      .within = proxied.within,
      .attempts = static_cast<int>(attempts),
      .needs_new_connection = proxied.body != nullptr || proxied.is_long};
  const forwarding::RequestKind kind = forwarding::kind_of(request.path);
  forwarding::LeaderProxy::Cancel cancel = node.cluster()->leader_proxy().forward(
      kind, terms,
      std::make_unique<forwarding::HttpRequest>(
          node.cluster()->relay(),
          forwarding::HttpRequest::Parts{.request = std::move(proxied.request),
                                         .body = std::move(proxied.body),
                                         .reply = proxied.reply,
                                         .run_here = std::move(proxied.run_here),
                                         .on_failure = std::move(proxied.on_failure)}));
  if (proxied.ends_with_client) proxied.reply->on_gone(std::move(cancel));
}

OnRejected refusal_of(const net::Request& request, const std::shared_ptr<net::Reply>& reply) {
  if (!request.is_forwarded) return nullptr;
  return [reply](const Status& why) { reply->send(peer::failure_as_leader(why)); };
}

bool KeptRequest::is_needed(LocalNode& node, const net::Request& request) {
  return node.is_open() && !request.is_forwarded;
}

TimePoint KeptRequest::deadline_of(LocalNode& node, const net::Request& request) {
  return later(node.clock().now(), timeout_of(request.parameters));
}

KeptRequest::KeptRequest(LocalNode& node, net::Request&& request, std::shared_ptr<net::Reply> reply,
                         RequestOptions options, TimePoint deadline, Again again)
    : node_(node),
      request_(std::move(request)),
      headers_(request_.headers->keep()),
      reply_(std::move(reply)),
      options_(options),
      deadline_(deadline),
      again_(std::move(again)) {
  request_.headers = headers_.get();
}

ForwardedWrite KeptRequest::as_write() {
  return {std::nullopt, [this, self = shared_from_this()](const Status& why) {
            const auto go_on = [this, self, why](bool has_leader) {
              if (!has_leader) return reply_->send(refused(options_, why));
              reply_->post([this, self] { again_(std::move(request_), reply_, deadline_); });
            };
            forwarding::Forwarder& forwarder = node_.cluster()->forwarder();
            if (!forwarder.may_move_on(why)) return go_on(false);
            forwarder.await_next_leader(deadline_, go_on);
          }};
}

void write_on_leader(LocalNode& node, net::Request&& request, std::shared_ptr<net::Reply> reply,
                     WriteHere run_here, std::optional<TimePoint> deadline) {
  const RequestOptions options(request.parameters, node.counters());
  if (is_for_leader(node, request, Repeat::kWrite)) {
    const auto write_here = [&node, run_here](net::Request later, std::shared_ptr<net::Reply> to,
                                              const std::optional<command::Origin>& origin,
                                              OnRejected on_rejected) {
      run_here(node, later, std::move(to), ForwardedWrite{origin, std::move(on_rejected)});
    };
    return proxy_to_leader(
        {.node = node,
         .request = request,
         .reply = reply,
         .preset_type = net::kJsonType,
         .repeat = Repeat::kWrite,
         .deadline = deadline,
         .run_here = write_here,
         .on_failure = [options](const Status& why) { return refused(options, as_outcome(why)); }});
  }
  if (KeptRequest::is_needed(node, request)) {
    const TimePoint until = deadline ? *deadline : KeptRequest::deadline_of(node, request);
    const auto kept = std::make_shared<KeptRequest>(
        node, std::move(request), reply, options, until,
        [&node, run_here](net::Request again, std::shared_ptr<net::Reply> to, TimePoint end) {
          write_on_leader(node, std::move(again), std::move(to), run_here, end);
        });
    return run_here(node, kept->request(), std::move(reply), kept->as_write());
  }
  std::optional<ForwardedWrite> forwarded;
  if (const auto origin = request.is_forwarded ? peer::origin_of(request) : std::nullopt) {
    forwarded = {origin, refusal_of(request, reply)};
  }
  run_here(node, request, std::move(reply), std::move(forwarded));
}

}  // namespace rqlite::http
