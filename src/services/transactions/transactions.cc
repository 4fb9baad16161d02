#include "services/transactions/transactions.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "cluster/peer/peer_protocol.h"
#include "common/base/inline_commit.h"
#include "common/base/memory_limit.h"
#include "common/net/watch_client.h"
#include "storage/command/level.h"
#include "storage/command/request.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"
#include "storage/replica/propose/resources.h"

namespace rqlite::transactions {
namespace {

// Longer than statements may run, and than a commit looks for a leader.
constexpr std::chrono::seconds kHostTimeout{90};
constexpr std::chrono::seconds kHostConnectTimeout{5};
constexpr std::size_t kReplyBytesMax = 320 << 20;

net::Call request_for(const Call& call) {
  return {.address = {},
          .method = "POST",
          .target = std::string(peer::kTransactionPath),
          .body = encode(call),
          .timeout = kHostTimeout,
          .connect_timeout = kHostConnectTimeout};
}

Result<Reply> reply_in(const net::CallResult& result) {
  return forwarding::outcome_in(result, decode_reply);
}

Branch::Options branch_options(const Transactions::Node& node) {
  return {.connection = node.database.connection_settings(),
          .slow_log = node.database.slow_log(),
          .level = [&self = node.self] { return self.level(); },
          .time_zone = [&self = node.self] { return self.time_zone(); },
          .budget = node.budget,
          .values_bytes_max = replica::Resources{.memory_bytes = memory_limit()}
                                  .budget_for(Branch::Options().record_bytes_max)
                                  .memory_bytes};
}

}  // namespace

Transactions::Transactions(const Node& node, const Host::Limits& limits)
    : node_(node),
      route_{request_for, reply_in, kReplyBytesMax,
             [this](Call call, const std::optional<command::Origin>&, Then then) {
               call_here(std::move(call), std::move(then));
             }},
      host_(node_.self.raft_id(), *this, node_.client, limits, branch_options(node_), node_.clock) {
  node_.requests.set_write_lock(std::bind_front(&Host::share_lock, &host_));
}

void Transactions::call_here(Call call, Then then) {
  // Other writers may wait for its lock or its turn.
  call.timeout = node_.database.time_limit_of(call.sender.view(), call.timeout);
  host_.call(std::move(call), std::move(then));
}

void Transactions::add_routes(peer::Routes& routes) {
  routes.add("POST", peer::kTransactionPath, std::bind_front(&Transactions::answer, this));
}

Then Transactions::unless_gone(const Call& call, std::stop_token gone, Then then) {
  if (!call.name.empty() || !call.begin.needs_write_lock()) return then;
  return [this, user = call.user, gone = std::move(gone),
          then = std::move(then)](Result<Reply> reply) {
    if (!gone.stop_requested() || !reply.ok() || reply->state != State::kOpen)
      return then(std::move(reply));
    this->call({.name = reply->name, .user = user, .end = Call::End::kRollBack},
               [](const Result<Reply>&) {});
    then(Reply{.why = "the transaction was rolled back: its client has disconnected",
               .stored = Stored::kNo});
  };
}

void Transactions::call(Call call, Then then, const std::stop_token& gone) {
  if (call.end == Call::End::kNone) InlineCommit::postpone();
  // A user who cannot write must not make writers wait.
  if (call.begin.is_immediate && call.sender.may_only_read()) call.begin.is_immediate = false;
  const std::stop_token cancel = call.only_reads() ? call.client_gone : std::stop_token();
  if (call.name.empty()) {
    CHECK(call.end == Call::End::kNone);  // it may be repeated
    if (node_.self.waits()) return then(Status(Code::kNoLeader, "leader not found"));
    then = unless_gone(call, gone, std::move(then));
    if (call.begin.level == execution::Level::kNone && call.begin.needs_write_lock()) {
      call.begin.level = execution::Level::kWeak;
    }
    if (call.begin.level == execution::Level::kNone) {
      return call_here(std::move(call), std::move(then));
    }
    // It can be repeated like a read: the transaction of a copy whose response is lost expires.
    return node_.forwarder.run(
        route_, std::move(call),
        {{.repeat = forwarding::Repeat::kRead}, /*repeats_here=*/true, cancel},
        [then = std::move(then)](Result<Reply>&& reply) {
          const Status status = reply.status();
          if (status.code() != Code::kUnknown) return then(std::move(reply));
          then(Status(Code::kUnavailable, status.text()));
        });
  }
  const std::optional<raft::RaftId> host = host_in(call.name);
  if (!host || *host == node_.self.raft_id()) return call_here(std::move(call), std::move(then));
  if (node_.self.waits()) return then(Status(Code::kNoLeader, "leader not found"));
  const replica::Membership members = node_.self.membership();
  const replica::Membership::Entry* entry = members.find(*host);
  if (entry == nullptr) {
    return then(Reply{.why = "there is no such transaction: its node is not a member"});
  }
  const auto on_cancel =
      std::make_shared<std::optional<std::stop_callback<std::function<void()>>>>();
  const net::CallHandle sent = node_.client.fetch(
      node_.forwarder.addressed(request_for(call), entry->member.raft_address), kReplyBytesMax,
      [on_cancel, then = std::move(then)](const net::CallResult& result) {
        Result<Reply> reply = reply_in(result);
        if (result.response.ok() || result.sent) return then(std::move(reply));
        then(Reply{.why = "the transaction's node cannot be reached: " + reply.error().text()});
      });
  on_cancel->emplace(cancel, [sent] { sent.give_up(); });
}

void Transactions::answer(const net::Request& request, std::shared_ptr<net::Reply> reply) {
  std::optional<Call> call = decode_call(request.body);
  if (!call) return reply->send(peer::bad_request("the call cannot be read"));
  Then then = [reply](Result<Reply> outcome) {
    if (!outcome.ok()) return reply->send(peer::failure_as_leader(outcome.error()));
    reply->send(peer::content(encode(*std::move(outcome))));
  };
  call->client_gone = net::watch_client(*reply);
  then = unless_gone(*call, call->client_gone, std::move(then));
  call_here(*std::move(call), std::move(then));
}

void Transactions::take_view(execution::Level level, OnView then) {
  // A query without statements ends when this node has all that its level demands.
  execution::Query query;
  command::append_empty_request(query.request);
  query.level = level;
  node_.database.query(
      std::move(query),
      requests::whole_result([this, then](Result<requests::Requests::Response> read) {
        if (!read.ok()) return then(read.error());
        node_.database.take_view(then);
      }));
}

raft::Index Transactions::applied_index() { return node_.database.applied_index(); }

void Transactions::run(std::move_only_function<void(const Status&)> work) {
  node_.database.on_reader(
      [work = std::move(work)](Result<execution::ReaderPool::Reader> reader) mutable {
        // Only the thread is needed, so the connection goes back at once.
        const Status status = decltype(reader)(std::move(reader)).status();
        work(status);
      });
}

void Transactions::commit(Bytes request, requests::Requests::Then then) {
  node_.requests.run(std::move(request), {}, std::move(then));
}

}  // namespace rqlite::transactions
