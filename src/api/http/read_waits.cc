#include "api/http/read_waits.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "api/http/proxy_to_leader.h"
#include "api/http/shared_request.h"
#include "cluster/port/cluster.h"
#include "common/base/text.h"
#include "storage/replica/database.h"

namespace rqlite::http {
namespace {

// Limits `timeout`, because a waiting request stays in memory even if its client has left.
constexpr Nanos kAfterWaitMax = kDefaultTimeout;

}  // namespace

bool is_for_follower(LocalNode& node, const net::Request& request, const execution::Query& query) {
  if (request.parameters.has("redirect")) return false;
  return node.cluster()->forwarder().reads_on_follower(
      query.level, std::min(timeout_of(request.parameters), query.linearizable_timeout));
}

void read_on_follower(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply,
                      std::function<void(net::Request&, OnRejected)> here,
                      std::function<void(net::Request&, TimePoint)> forward) {
  const TimePoint deadline = KeptRequest::deadline_of(node, request);
  const auto read = share(std::move(request));
  OnRejected to_leader = [&node, read, reply, deadline,
                          forward = std::move(forward)](const Status& why) {
    reply->post([&node, read, reply, deadline, forward, why] {
      if (why.code() != Code::kDeadline) return forward(*read, deadline);
      // The read has used up its `db_timeout`.
      reply->send(refused({read->parameters, node.counters()}, why));
    });
  };
  node.cluster()->forwarder().catch_up([read, reply, here = std::move(here),
                                        to_leader = std::move(to_leader)](bool is_current) mutable {
    if (!is_current) return to_leader({});
    reply->post([read, reply, here = std::move(here), to_leader = std::move(to_leader)] {
      here(*read, to_leader);
    });
  });
}

void read_after_index(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply,
                      std::function<void(net::Request&)> then) {
  const auto number = to_number(request.parameters.text("after", ""));
  if (!number) return reply->send(net::Response::text(400, "after is not a valid Raft index"));
  if (!node.is_open()) return reply->send(not_open_yet());
  const raft::Index index(*number);
  replica::Database& database = node.database();
  if (database.applied_index() >= index) return then(request);
  const Nanos timeout = std::min(timeout_of(request.parameters), kAfterWaitMax);
  const auto read = share(std::move(request));
  database.when_applied_or_stopping(
      index, timeout,
      [&database, index, read, reply, then = std::move(then)](const Status& status) {
        if (status.ok()) return reply->post([read, reply, then] { then(*read); });
        if (status.code() != Code::kDeadline) return reply->send(retry_later(status.text()));
        reply->send(
            retry_later(fmt::format("timeout waiting for index {}: this node has applied index {}",
                                    index.value(), database.applied_index().value())));
      });
}

}  // namespace rqlite::http
