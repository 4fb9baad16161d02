#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cluster/forwarding/follower_reads.h"
#include "cluster/forwarding/leader_proxy.h"
#include "cluster/peer/peer_protocol.h"
#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/net/client.h"
#include "storage/execution/query.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::forwarding {

// One kind of request that the leader executes, on the wire and on this node.
template <typename Request, typename Outcome>
struct LeaderRoute {
  using Then = std::function<void(Result<Outcome>)>;

  net::Call (*encode)(const Request&);  // sets only method, target and body
  Result<Outcome> (*decode)(const net::CallResult&);
  std::size_t response_bytes_max;
  // A write that may have been sent to another leader before has an origin.
  std::function<void(Request, const std::optional<command::Origin>&, Then)> run_here;
};

// Decides whether a client's request runs here or at the leader, for every protocol.
//
// Thread-safe.
class Forwarder {
 public:
  // All must outlive *this. `headers` makes those of requests to other members.
  Forwarder(replica::ClusterMember& self, LeaderProxy& proxy, FollowerReads& follower_reads,
            net::Client& client, std::function<net::HeaderFields()> headers, const Clock& clock)
      : self_(self),
        proxy_(proxy),
        follower_reads_(follower_reads),
        client_(client),
        headers_(std::move(headers)),
        clock_(clock) {}

  // Whether a request goes to the LeaderProxy. If not, this node executes it: it leads, or it can
  // only report that there is no leader.
  [[nodiscard]] bool forwards(Repeat repeat) const;
  // Where a request runs that needs a leader which has applied all acknowledged writes. kNotYet:
  // ask again after await_next_leader().
  enum class Place { kHere, kLeader, kNotYet };
  [[nodiscard]] Place place_of_ready_leader() const;
  // Whether a read that needs the leader should try catch_up() first, and run here if that
  // succeeds.
  [[nodiscard]] bool reads_on_follower(execution::Level level, Nanos timeout) const;
  void catch_up(FollowerReads::Then then) { follower_reads_.catch_up(std::move(then)); }
  // Whether a request that this node executed has failed only because the leader changes. It is
  // then not in the log, and the next leader may take it.
  [[nodiscard]] bool may_move_on(const Status& why) const;
  // Calls `then` on another stack: with true once a leader takes requests again, with false if none
  // does before `deadline`. If the node stops, it calls `then` at once.
  void await_next_leader(TimePoint deadline, const std::function<void(bool)>& then);

  // Executes `request` at the leader, and calls `then` once, on any thread. `route` must outlive
  // the request. kUnknown: it may have been executed.
  struct Terms {
    RetryPolicy::Terms retry;
    // Even a leader repeats the request until it has an outcome. That takes the proxy's lock.
    bool repeats_here = false;
    std::stop_token cancel = {};  // for LeaderProxy::forward()
  };
  template <typename Request, typename Outcome>
  void run(const LeaderRoute<Request, Outcome>& route, Request request, const Terms& terms,
           typename LeaderRoute<Request, Outcome>::Then then);

  // Completes a call that LeaderRoute::encode has made, for the member at `address`.
  [[nodiscard]] net::Call addressed(net::Call call, const std::string& address) const;

 private:
  template <typename Request, typename Outcome>
  class Typed;

  replica::ClusterMember& self_;
  LeaderProxy& proxy_;
  FollowerReads& follower_reads_;
  net::Client& client_;
  const std::function<net::HeaderFields()> headers_;
  const Clock& clock_;
};

// The outcome in a leader's response. kUnavailable: it did not get the request. kUnknown: it may
// have executed it.
template <typename Outcome>
Result<Outcome> outcome_in(const net::CallResult& result,
                           std::optional<Outcome> (*decode)(BytesView)) {
  if (!result.response.ok()) {
    return Status(result.sent ? Code::kUnknown : Code::kUnavailable,
                  result.response.error().text());
  }
  const net::ClientResponse& response = *result.response;
  if (response.status != 200) {
    return peer::failure_of_leader(response.status, response.headers, response.body);
  }
  std::optional<Outcome> outcome = decode(response.body);
  if (!outcome) return Status(Code::kUnknown, "the leader's answer cannot be read");
  return *std::move(outcome);
}

template <typename Request, typename Outcome>
class Forwarder::Typed final : public ClientRequest {
 public:
  using Route = LeaderRoute<Request, Outcome>;

  Typed(Forwarder& forwarder, const Route& route, Request request, typename Route::Then then)
      : forwarder_(forwarder),
        route_(route),
        request_(std::move(request)),
        then_(std::move(then)) {}

  net::CallHandle send(const replica::Leader& to, const Copy& copy,
                       std::shared_ptr<RelayedRequest> relayed) override {
    net::Call call = forwarder_.addressed(route_.encode(request_), to.member.raft_address);
    call.timeout = call.connect_timeout = copy.timeout;
    call.fresh = copy.new_connection;
    if (copy.origin) call.headers.emplace_back(peer::kOriginHeader, peer::to_text(*copy.origin));
    // `relayed` keeps this object alive.
    return forwarder_.client_.fetch(
        std::move(call), route_.response_bytes_max, [this, relayed](const net::CallResult& result) {
          Result<Outcome> outcome = route_.decode(result);
          if (outcome.ok()) return then_(std::move(outcome));
          relayed->failed({outcome.error(), !result.response.ok(), result.sent});
        });
  }
  void run_here(const std::optional<command::Origin>& origin, OnFailure rejected) override {
    route_.run_here(request_, origin,
                    [then = then_, rejected = std::move(rejected)](Result<Outcome> outcome) {
                      outcome.ok() ? then(std::move(outcome)) : rejected(outcome.error());
                    });
  }
  void fail(const Status& why) override { then_(why); }

 private:
  Forwarder& forwarder_;
  const Route& route_;
  const Request request_;
  const typename Route::Then then_;
};

template <typename Request, typename Outcome>
void Forwarder::run(const LeaderRoute<Request, Outcome>& route, Request request, const Terms& terms,
                    typename LeaderRoute<Request, Outcome>::Then then) {
  const auto forward = [this, &route, terms](Request same, auto to) {
    proxy_.forward(RequestKind::kRequest, terms.retry,
                   std::make_unique<Typed<Request, Outcome>>(*this, route, std::move(same), to),
                   terms.cancel);
  };
  if (terms.repeats_here ? proxy_.expects_leader() : forwards(terms.retry.repeat)) {
    return forward(std::move(request), std::move(then));
  }
  if (!self_.leads_on()) return route.run_here(std::move(request), std::nullopt, std::move(then));
  auto or_next_leader = [this, forward, request, then = std::move(then),
                         deadline =
                             later(clock_.now(), terms.retry.timeout)](Result<Outcome> outcome) {
    const bool moves_on = !outcome.ok() && clock_.now() < deadline && may_move_on(outcome.error());
    // Not on this thread, which may hold the Raft turn.
    if (moves_on && client_.later(Nanos(0), [=] { forward(request, then); })) return;
    then(std::move(outcome));
  };
  route.run_here(std::move(request), std::nullopt, std::move(or_next_leader));
}

}  // namespace rqlite::forwarding
