#include "api/http/read_waits.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "api/http/proxy_to_leader.h"
#include "cluster/port/cluster.h"
#include "common/base/text.h"
#include "storage/replica/database.h"

namespace rqlite::http {
namespace {

// Limits `timeout`, because a waiting request stays in memory even if its client has left.
constexpr Nanos kAfterWaitMax = kDefaultTimeout;

// A request that outlives its handler.
struct WaitingRead {
  WaitingRead(net::Request from, std::shared_ptr<net::Reply> to)
      : request(std::move(from)), headers(request.headers->keep()), reply(std::move(to)) {
    request.headers = headers.get();
  }

  net::Request request;
  const std::shared_ptr<const net::Headers> headers;
  const std::shared_ptr<net::Reply> reply;
};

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
  const auto read = std::make_shared<WaitingRead>(std::move(request), std::move(reply));
  OnRejected to_leader = [&node, read, deadline, forward = std::move(forward)](const Status& why) {
    read->reply->post([&node, read, deadline, forward, why] {
      if (why.code() != Code::kDeadline) return forward(read->request, deadline);
      // The read has used up its `db_timeout`.
      read->reply->send(refused({read->request.parameters, node.counters()}, why));
    });
  };
  node.cluster()->forwarder().catch_up(
      [read, here = std::move(here), to_leader = std::move(to_leader)](bool is_current) mutable {
        if (!is_current) return to_leader({});
        read->reply->post([read, here = std::move(here), to_leader = std::move(to_leader)] {
          here(read->request, to_leader);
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
  const auto read = std::make_shared<WaitingRead>(std::move(request), std::move(reply));
  database.when_applied_or_stopping(
      index, timeout, [&database, index, read, then = std::move(then)](const Status& status) {
        if (status.ok()) return read->reply->post([read, then] { then(read->request); });
        if (status.code() != Code::kDeadline) return read->reply->send(retry_later(status.text()));
        read->reply->send(
            retry_later(fmt::format("timeout waiting for index {}: this node has applied index {}",
                                    index.value(), database.applied_index().value())));
      });
}

}  // namespace rqlite::http
