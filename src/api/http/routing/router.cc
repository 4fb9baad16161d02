#include "api/http/routing/router.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "api/http/routing/after_queue.h"
#include "api/http/routing/destination.h"
#include "api/http/routing/proxy_to_leader.h"
#include "api/http/routing/read_level.h"
#include "cluster/forwarding/forwarder.h"
#include "cluster/peer/peer_protocol.h"
#include "cluster/port/cluster.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {
namespace {

using forwarding::Repeat;

// How long Policy::kReadyLeader waits for an election, and for the new leader to catch up.
constexpr Nanos kReadyLeaderWaitMax = std::chrono::seconds(5);

// A step of routing. Runs on the connection's thread.
using RoutingStep = void (*)(const SharedOperation&, const Pending&);

bool may_forward(const LocalNode& node, const net::Request& request) {
  return node.is_open() && !request.is_forwarded;
}

class RequestAtNode final : public Situation {
 public:
  RequestAtNode(LocalNode& node, const net::Request& request) : node_(node), request_(request) {}

  bool is_open() override { return node_.is_open(); }
  bool is_forwarded() override { return request_.is_forwarded; }
  bool has_level_none() override { return level() == execution::Level::kNone; }
  bool wants_redirect() override { return http::wants_redirect(node_, request_); }
  bool forwards(Repeat repeat) override { return node_.cluster()->forwarder().forwards(repeat); }
  forwarding::Forwarder::Place place_of_ready_leader() override {
    if (request_.parameters.has("noleader")) return forwarding::Forwarder::Place::kHere;
    return node_.cluster()->forwarder().place_of_ready_leader();
  }

  // Stays the same, although the meaning of `auto` changes with the membership.
  execution::Level level() {
    if (!level_) level_ = level_of(request_.parameters, node_.member());
    return *level_;
  }

 private:
  LocalNode& node_;
  const net::Request& request_;
  std::optional<execution::Level> level_;
};

Destination destination_at(LocalNode& node, const net::Request& request, Policy policy) {
  RequestAtNode situation(node, request);
  return destination_of(policy, situation);
}

// If not, this node answers a read: it leads, or it can only report that there is no leader.
bool is_for_leader(LocalNode& node, const net::Request& request) {
  return destination_at(node, request, Policy::kRead) != Destination::kHere;
}

// Precondition: `destination` is kLeader or kRedirect.
void pass_on(const SharedOperation& operation, const Pending& pending, Policy policy,
             Destination destination) {
  if (destination == Destination::kRedirect) return redirect_to_leader(operation, *pending);
  proxy_to_leader(operation, *pending, repeat_of(policy));
}

// Whether a read that is for the leader should try read_on_follower() first.
bool is_for_follower(LocalNode& node, const net::Request& request, execution::Level level,
                     Nanos within) {
  return !request.parameters.has("redirect") &&
         node.cluster()->forwarder().reads_on_follower(
             level, std::min(timeout_of(request.parameters), within));
}

void attempt_here(const SharedOperation& operation, const Pending& pending, Attempt attempt) {
  operation->run(pending->node(), pending->request(), pending->reply(), std::move(attempt));
}

// Runs the request, which may change something, here. If this node stops leading before the request
// is in its log, continues with `again` once the next leader is known.
void attempt_as_leader(const SharedOperation& operation, const Pending& pending,
                       RoutingStep again) {
  const TimePoint deadline = pending->start_timeout();
  OnRejected to_next_leader = [operation, pending, again, deadline](const Status& why) {
    forwarding::Forwarder& forwarder = pending->node().cluster()->forwarder();
    if (!forwarder.may_move_on(why)) return pending->refuse_write(why);
    forwarder.await_next_leader(deadline, [=](bool has_leader) {
      if (!has_leader) return pending->refuse_write(why);
      pending->reply()->post([=] { again(operation, pending); });
    });
  };
  attempt_here(operation, pending, {.on_rejected = std::move(to_next_leader)});
}

// Runs a linearizable read here once this follower has caught up. Calls `to_leader`, on the
// connection's thread, if it does not catch up, or if the request fails or turns out to write.
void read_on_follower(const SharedOperation& operation, const Pending& pending,
                      std::function<void()> to_leader) {
  pending->start_timeout();
  const auto give_up = [pending, to_leader = std::move(to_leader)] {
    pending->reply()->post(to_leader);
  };
  const auto on_rejected = [pending, give_up](const Status& why) {
    // kDeadline: the read has used up its `db_timeout`.
    why.code() == Code::kDeadline ? pending->refuse(why) : give_up();
  };
  Attempt attempt{.on_rejected = on_rejected, .on_write = give_up, .is_current = true};
  pending->node().cluster()->forwarder().catch_up(
      [operation, pending, attempt = std::move(attempt)](bool is_current) mutable {
        if (!is_current) return attempt.on_rejected({Code::kUnavailable, "not caught up"});
        pending->reply()->post([operation, pending, attempt = std::move(attempt)]() mutable {
          attempt_here(operation, pending, std::move(attempt));
        });
      });
}

void route_to_leader(const SharedOperation& operation, const Pending& pending, Policy policy) {
  const net::Request& request = pending->request();
  const Destination destination = destination_at(pending->node(), request, policy);
  if (destination != Destination::kHere) return pass_on(operation, pending, policy, destination);
  attempt_here(operation, pending, {.on_rejected = rejection_to_sender(request, pending->reply())});
}

// Takes no PendingRequest, so that a read on this node allocates none.
void route_by_level(const SharedOperation& operation, LocalNode& node, net::Request&& request,
                    std::shared_ptr<net::Reply> reply) {
  RequestAtNode situation(node, request);
  if (destination_of(Policy::kByLevel, situation) != Destination::kHere) {
    const execution::Level level = situation.level();
    const Nanos within = level == execution::Level::kLinearizable
                             ? linearizable_timeout_of(request.parameters)
                             : Nanos::max();
    return route_read(operation, make_pending(node, std::move(request), std::move(reply)), level,
                      within);
  }
  Attempt attempt{.on_rejected = rejection_to_sender(request, reply)};
  operation->run(node, request, std::move(reply), std::move(attempt));
}

// Does not wait for the queue.
void write_on_leader(const SharedOperation& operation, const Pending& pending) {
  LocalNode& node = pending->node();
  const net::Request& request = pending->request();
  const Destination destination = destination_at(node, request, Policy::kWrite);
  if (destination != Destination::kHere) {
    return pass_on(operation, pending, Policy::kWrite, destination);
  }
  if (may_forward(node, request)) return attempt_as_leader(operation, pending, write_on_leader);
  Attempt attempt;
  if (request.is_forwarded) attempt.origin = peer::origin_of(request);
  if (attempt.origin) attempt.on_rejected = rejection_to_sender(request, pending->reply());
  attempt_here(operation, pending, std::move(attempt));
}

void route_write(const SharedOperation& operation, const Pending& pending) {
  if (!has_queued_writes_ahead(pending->node(), pending->request())) {
    return write_on_leader(operation, pending);
  }
  await_queued_writes(operation, pending, [=] { write_on_leader(operation, pending); });
}

bool would_read_on_follower(LocalNode& node, const net::Request& request) {
  return is_for_leader(node, request) &&
         is_for_follower(node, request, level_of(request.parameters, node.member()),
                         linearizable_timeout_of(request.parameters));
}

// For statements that only read as far as this node's schema shows. The leader's schema may differ,
// so they are sent there as a write.
void route_likely_read(const SharedOperation& operation, const Pending& pending) {
  if (!would_read_on_follower(pending->node(), pending->request())) {
    return write_on_leader(operation, pending);
  }
  read_on_follower(operation, pending, [=] { write_on_leader(operation, pending); });
}

void route_by_statements(const SharedOperation& operation, const Pending& pending) {
  LocalNode& node = pending->node();
  net::Request& request = pending->request();
  if (destination_at(node, request, Policy::kByStatements) == Destination::kHereIfItReads) {
    const auto as_write = [=] { pending->reply()->post([=] { route_write(operation, pending); }); };
    return attempt_here(operation, pending, {.on_write = as_write});
  }
  // The statements matter in two cases. Only a write waits for the queue, because reads must go on
  // while it is blocked. Only a read waits for a follower to catch up.
  if (!has_queued_writes_ahead(node, request) && !would_read_on_follower(node, request)) {
    return write_on_leader(operation, pending);
  }
  std::optional<Bytes> statements = operation->statements(node, request);
  // A leader with other flags may run what this node would refuse.
  if (!statements) return route_write(operation, pending);
  if (statements->empty()) return write_on_leader(operation, pending);
  const auto encoded = std::make_shared<Bytes>(*std::move(statements));
  node.database().find_out_if_reads(*encoded, [operation, pending, encoded](bool reads) {
    const RoutingStep next = reads ? route_likely_read : route_write;
    pending->reply()->post([=] { next(operation, pending); });
  });
}

void route_once(const SharedOperation& operation, const Pending& pending) {
  LocalNode& node = pending->node();
  const net::Request& request = pending->request();
  const Destination destination = destination_at(node, request, Policy::kOnce);
  if (destination != Destination::kHere) {
    return pass_on(operation, pending, Policy::kOnce, destination);
  }
  if (may_forward(node, request)) return attempt_as_leader(operation, pending, route_once);
  attempt_here(operation, pending, {});
}

void route_to_ready_leader(const SharedOperation& operation, const Pending& pending,
                           TimePoint wait_until) {
  LocalNode& node = pending->node();
  const net::Request& request = pending->request();
  const std::shared_ptr<net::Reply>& reply = pending->reply();
  const Destination destination = destination_at(node, request, Policy::kReadyLeader);
  if (destination == Destination::kRefusedNotOpen) return reply->send(not_open_yet());
  if (destination == Destination::kNotYet) {
    forwarding::Forwarder& forwarder = node.cluster()->forwarder();
    return forwarder.await_next_leader(wait_until, [=, &node](bool has_leader) {
      if (!has_leader) {
        return reply->send(node.member().is_leader() ? retry_later("store not ready")
                                                     : leader_not_found(node.counters()));
      }
      reply->post([=] { route_to_ready_leader(operation, pending, wait_until); });
    });
  }
  if (destination == Destination::kHere) return attempt_here(operation, pending, {});
  if (destination == Destination::kRefusedLeaderChanged) {
    return reply->send(retry_later("the leader has changed"));
  }
  pass_on(operation, pending, Policy::kReadyLeader, destination);
}

void route_by_policy(Policy policy, const SharedOperation& operation, LocalNode& node,
                     net::Request&& request, std::shared_ptr<net::Reply> reply) {
  if (operation->refuses != nullptr && operation->refuses(node, request, *reply)) return;
  const auto pending = [&] { return make_pending(node, std::move(request), std::move(reply)); };
  switch (policy) {
    case Policy::kRead:
    case Policy::kCommand:
      return route_to_leader(operation, pending(), policy);
    case Policy::kByLevel:
      return route_by_level(operation, node, std::move(request), std::move(reply));
    case Policy::kWrite:
      return route_write(operation, pending());
    case Policy::kByStatements:
      return route_by_statements(operation, pending());
    case Policy::kOnce:
      return route_once(operation, pending());
    case Policy::kReadyLeader:
      return route_to_ready_leader(operation, pending(), node.clock().now() + kReadyLeaderWaitMax);
  }
}

}  // namespace

Routing routed(Policy policy, Operation operation) {
  return std::bind_front(route_by_policy, policy,
                         std::make_shared<const Operation>(std::move(operation)));
}

bool reads_here(LocalNode& node, const net::Request& request, execution::Level level) {
  return level == execution::Level::kNone || !is_for_leader(node, request);
}

OnRejected rejection_to_sender(const net::Request& request,
                               const std::shared_ptr<net::Reply>& reply) {
  if (!request.is_forwarded) return nullptr;
  return [reply](const Status& why) { reply->send(peer::failure_as_leader(why)); };
}

void route_read(const SharedOperation& operation, const Pending& pending, execution::Level level,
                Nanos within) {
  if (wants_redirect(pending->node(), pending->request())) {
    return redirect_to_leader(operation, *pending);
  }
  if (!is_for_follower(pending->node(), pending->request(), level, within)) {
    return proxy_to_leader(operation, *pending, Repeat::kRead, within);
  }
  const Clock& clock = pending->node().clock();
  read_on_follower(operation, pending, [=, &clock, began = clock.now()] {
    const Nanos left = within == Nanos::max() ? within : within - (clock.now() - began);
    proxy_to_leader(operation, *pending, Repeat::kRead, left);
  });
}

}  // namespace rqlite::http
