#include "cluster/forwarding/batch_routes.h"

#include <functional>
#include <utility>

#include "storage/command/request.h"
#include "storage/replica/store.h"

namespace rqlite::forwarding {
namespace {

std::unique_ptr<replica::WriteCallback> results_to(std::shared_ptr<net::Reply> reply) {
  return replica::on_outcome([reply = std::move(reply)](Result<replica::Applied> outcome) {
    if (!outcome.ok()) return reply->send(peer::failure_as_leader(outcome.error()));
    reply->send(
        peer::content(encode(peer::BatchResults{outcome->index, std::move(outcome->results)})));
  });
}

void write_batch(replica::Store& store, CountByKind& received, net::Request request,
                 std::shared_ptr<net::Reply> reply) {
  const auto epoch = peer::number_of(request, "epoch");
  const auto first = peer::number_of(request, "first");
  const auto from = peer::sender_of(request);
  // A removed node may still have accepted writes.
  const bool is_known =
      from && (store.member().membership().contains(*from) || store.view().has_just_left(*from));
  if (!is_known && !(store.member().is_leader() && store.member().is_ready())) {
    // The entry that made it a member may not be applied here yet.
    if (!store.member().is_leader())
      return reply->send(peer::failure({Code::kNotLeader, "not leader"}));
    return reply->send(
        peer::failure({Code::kUnavailable, "this node does not know its members yet"}));
  }
  if (!epoch || !first || !is_known)
    return reply->send(peer::bad_request("this is no member's batch"));
  if (!command::is_batch(request.body))
    return reply->send(peer::bad_request("the batch cannot be read"));
  const auto former = peer::number_of(request, "former");
  if (former && !store.view().was_member(raft::RaftId(*former))) {
    return reply->send(
        peer::failure({Code::kUnavailable, "the leader knows no such former member"}));
  }
  received[RequestKind::kExecute]++;
  store.database().write(
      std::move(request.body),
      {.member = former.value_or(from->value()), .epoch = *epoch, .first = *first},
      results_to(std::move(reply)));
}

void confirm_applied(replica::Store& store, net::Request request,
                     std::shared_ptr<net::Reply> reply) {
  const auto index = peer::number_of(request, "index");
  if (!index) return reply->send(peer::bad_request("there is no such index"));
  store.database().confirm(raft::Index(*index), results_to(std::move(reply)));
}

}  // namespace

void add_batch_routes(peer::Routes& routes, replica::Store& store, CountByKind& received) {
  routes.add("POST", peer::kBatchPath,
             std::bind_front(write_batch, std::ref(store), std::ref(received)));
  routes.add("GET", peer::kAppliedPath, std::bind_front(confirm_applied, std::ref(store)));
}

}  // namespace rqlite::forwarding
