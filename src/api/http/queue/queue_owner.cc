#include "api/http/queue/queue_owner.h"

#include <fmt/format.h>

#include <utility>

#include "api/http/request_options.h"
#include "cluster/peer/peer_protocol.h"
#include "cluster/port/cluster.h"
#include "common/base/mutex.h"
#include "common/base/text.h"
#include "common/json/json.h"
#include "services/queue/write_queue.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {
namespace {

constexpr std::size_t kNodeResponseBytesMax = 4 << 20;
constexpr auto kNoOutcome = dedup::QueueSessions::Verdict::State::kUnknown;

// A request that is sent once.
class SingleCopy final : public forwarding::RelayedRequest {
 public:
  explicit SingleCopy(std::function<void(const Status&)> on_failure)
      : on_failure_(std::move(on_failure)) {}

  void failed(const forwarding::Failure& failure) override { on_failure_(failure.why); }
  bool is_in_doubt() override { return false; }
  forwarding::Permit take_permit() override { return nullptr; }

 private:
  const std::function<void(const Status&)> on_failure_;
};

// Passes the responses on when its last owner lets go. Thread-safe.
class ResponseCollector {
 public:
  explicit ResponseCollector(std::function<void(const NodeResponses&)> then)
      : then_(std::move(then)) {}
  ~ResponseCollector() { then_(responses_); }
  ResponseCollector(const ResponseCollector&) = delete;
  ResponseCollector& operator=(const ResponseCollector&) = delete;

  void add(const std::string& node_id, Result<Bytes> response) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    responses_.emplace(node_id, std::move(response));
  }

 private:
  const std::function<void(const NodeResponses&)> then_;
  Mutex mutex_;
  NodeResponses responses_ GUARDED_BY(mutex_);
};

Result<Bytes> json_object_in(const Result<net::ClientResponse>& response) {
  if (!response.ok()) return response.error();
  const Bytes& body = response->body;
  if (body.starts_with('{') && check_json(body).ok()) return body;
  return Status(Code::kUnavailable,
                fmt::format("status {}: {}", response->status, peer::message_in(body)));
}

}  // namespace

net::Response with_node(net::Response response, const std::string& encoded_id) {
  constexpr std::size_t kBytesMax = 1024;  // clients refuse long headers
  if (encoded_id.size() <= kBytesMax) response.headers.emplace_back("X-Rqlite-Node", encoded_id);
  return response;
}

std::optional<std::string> other_node_named(LocalNode& node, const net::Parameters& parameters) {
  if (!parameters.has("node")) return std::nullopt;
  const std::string id(parameters.text("node", ""));
  const bool is_self = id == node.member().configured_node_id() || id == node.member().node_id();
  return is_self ? std::nullopt : std::optional(id);
}

queue::Neighbors numbers_next_to(LocalNode& node, std::uint64_t given) {
  // Numbers used to follow the clock, so one that was decades ahead has left some that look spaced.
  return is_own_number(node, given) ? queue::Neighbors{given, given} : queue::contiguous(given);
}

bool is_own_number(LocalNode& node, std::uint64_t number) {
  return node.queue()->progress(number) != queue::Progress::kUnknown ||
         node.queue()->dead_letters().covers(number) ||
         node.database().verdict(number).state != kNoOutcome;
}

std::optional<std::string> other_node_with(LocalNode& node, std::uint64_t number) {
  for (const auto& [id, raft_id] : node.member().membership().by_node_id()) {
    if (raft_id != node.member().raft_id() &&
        node.database().verdict(id, number).state != kNoOutcome)
      return id;
  }
  return std::nullopt;
}

void forward_to_node(LocalNode& node, const std::string& node_id, net::Request request,
                     Nanos timeout, std::shared_ptr<net::Reply> reply,
                     std::function<net::Response(const Status&)> on_failure) {
  const auto fail = [reply, node_id, on_failure = std::move(on_failure)](const Status& why) {
    reply->send(on_failure(why.with_context("node " + node_id)));
  };
  if (request.is_forwarded) return fail({Code::kUnavailable, "another node has its address"});
  const replica::Membership members = node.member().membership();
  const std::optional<raft::RaftId> raft_id = members.find_node(node_id);
  if (!raft_id) return fail(invalid("not a member of this cluster"));
  if (!request.parameters.has("node")) request.raw_query += "&node=" + percent_encode(node_id);
  node.cluster()->relay().send(members.find(*raft_id)->member.raft_address, request, nullptr,
                               {.origin = std::nullopt, .timeout = timeout}, std::move(reply),
                               std::make_shared<SingleCopy>(fail));
}

net::Response node_not_reached(const Status& why) {
  return why.code() == Code::kInvalid ? net::Response::text(400, why.text())
                                      : retry_later(why.text());
}

void ask_other_nodes(LocalNode& node, const net::Request& request, std::string_view query,
                     Nanos timeout, std::function<void(const NodeResponses&)> then) {
  auto collector = std::make_shared<ResponseCollector>(std::move(then));
  const replica::Membership members = node.member().membership();
  for (const auto& [raft_id, each] : members.entries()) {
    if (raft_id == node.member().raft_id()) continue;
    const std::string& id = each.member.node_id;
    net::Call call{.address = each.member.raft_address,
                   .method = request.method,
                   .target = fmt::format("{}{}?node={}&{}", peer::kForwardPath, request.path,
                                         percent_encode(id), query),
                   .headers = node.cluster()->headers(),
                   .timeout = timeout,
                   .connect_timeout = timeout,
                   .fresh = true};
    for (const std::string_view value : request.headers->values("Authorization")) {
      call.headers.emplace_back("Authorization", value);
    }
    node.cluster()->client().fetch(
        std::move(call), kNodeResponseBytesMax,
        [collector, id](const net::CallResult& result) mutable {
          std::exchange(collector, nullptr)->add(id, json_object_in(result.response));
        });
  }
}

}  // namespace rqlite::http
