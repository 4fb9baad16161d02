#include "cluster/port/join_routes.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/bootstrap/founding_messages.h"
#include "cluster/port/cluster.h"
#include "common/base/advice.h"
#include "storage/replica/store.h"

namespace rqlite::port {
namespace {

const std::string kOtherCluster =
    "the node is of another cluster, or was not recovered with this one: to join, it needs an "
    "empty data directory. " +
    std::string(kKeepQueueAdvice);

// The response to a new node of another database, which logs the text.
std::optional<net::Response> refuse_other_database(const Cluster& cluster,
                                                   const net::Request& request) {
  const std::vector<std::string_view> names = request.headers->values(peer::kDatabaseHeader);
  const std::string_view theirs = names.empty() ? peer::kDefaultDatabase : names.front();
  const Cluster::Options& own = cluster.options();
  if (theirs == own.database) return std::nullopt;
  return net::Response{
      403,
      net::kTextType,
      {},
      fmt::format(R"(this node is for database "{}", but the node at {} holds "{}")", theirs,
                  own.raft_address, own.database)};
}

// See join_routes.h.
bool is_known_address(const Cluster& cluster, const std::string& address) {
  const Cluster::Options& own = cluster.options();
  if (address == own.raft_address || std::ranges::contains(own.join_addresses, address))
    return true;
  const replica::Membership members = cluster.store()->member().membership();
  return std::ranges::any_of(members.entries(), [&address](const auto& each) {
    return each.second.member.raft_address == address;
  });
}

// Calls `then` with the refusal of a node that lacks `wanted`, or with nullopt.
void check_login(const Cluster& cluster, const net::Request& request, Cluster::Permission wanted,
                 bool is_stranger, std::function<void(std::optional<net::Response>)> then) {
  auto decide = [is_stranger, then = std::move(then)](Cluster::Login login) {
    if (login == Cluster::Login::kRefused)
      return then(net::Response{401, net::kTextType, {}, "unauthorized"});
    if (login == Cluster::Login::kOfUser || !is_stranger) return then(std::nullopt);
    then(
        net::Response{403,
                      net::kTextType,
                      {},
                      "clients of this cluster need a certificate, so a new node must prove who it "
                      "is, too: start all nodes with -node-verify-client, or with -auth and "
                      "-join-as, or with its Raft address in -join"});
  };
  if (!cluster.options().may) return decide(Cluster::Login::kAnonymous);
  cluster.options().may(request, wanted, std::move(decide));
}

void identify(Cluster& cluster, const net::Request&, const std::shared_ptr<net::Reply>& reply) {
  reply->send(peer::content(encode(cluster.identity())));
}

void join(Cluster& cluster, net::Request request, std::shared_ptr<net::Reply> reply) {
  std::optional<peer::JoinRequest> wish = peer::decode_join_request(request.body);
  if (!wish || !wish->asks_again) cluster.counters().join_requests++;
  if (!wish) return reply->send(net::Response::text(400, "the request cannot be read"));
  if (cluster.store() == nullptr) {
    return reply->send(net::Response::text(503, "store not open"));
  }
  // A node that has belonged to a cluster can only join that cluster.
  const std::string own = cluster.store()->member().cluster_id();
  if (!wish->cluster_id.empty() && wish->cluster_id != own) {
    return reply->send(net::Response{403, net::kTextType, {}, kOtherCluster});
  }
  // Its cluster's ID guards a member, so a rolling restart can change the name.
  const auto refusal =
      wish->cluster_id.empty() ? refuse_other_database(cluster, request) : std::nullopt;
  auto let_in = [&cluster, own, wish = *wish, refusal, reply](std::optional<net::Response> denial) {
    if (denial) return reply->send(*std::move(denial));
    if (refusal) return reply->send(*refusal);
    cluster.members().join(wish, [own, reply](const membership::MembersService::Joined& joined) {
      using Decision = membership::MembersService::Joined::Decision;
      auto answer = [&](int status) {
        reply->send(
            net::Response{status, net::kTextType, {{peer::kClusterHeader, own}}, joined.text});
      };
      switch (joined.outcome) {
        case Decision::kMember:
          return answer(200);
        case Decision::kCatchingUp:
          return answer(202);
        case Decision::kNotLeader:
          return answer(421);
        case Decision::kRemoved:
          return answer(410);
        case Decision::kRefused:
          return answer(409);
      }
    });
  };
  const auto wanted =
      wish->wants_vote ? Cluster::Permission::kJoin : Cluster::Permission::kJoinReadOnly;
  const bool is_stranger = cluster.options().refuses_strangers &&
                           !cluster.is_from_member(request) &&
                           !is_known_address(cluster, wish->raft_address);
  check_login(cluster, request, wanted, is_stranger, std::move(let_in));
}

void bootstrap(Cluster& cluster, net::Request request, std::shared_ptr<net::Reply> reply) {
  cluster.counters().notifications++;
  std::optional<bootstrap::FoundingRequest> wish = bootstrap::decode_founding_request(request.body);
  if (!wish) return reply->send(net::Response::text(400, "the request cannot be read"));
  if (cluster.store() == nullptr) {
    return reply->send(net::Response::text(503, "store not open"));
  }
  // Only the request that binds a node to an attempt names its members.
  const bool has_stranger =
      cluster.options().refuses_strangers &&
      !std::ranges::all_of(wish->attempt.members(), [&cluster](const auto& each) {
        return is_known_address(cluster, each.second.raft_address);
      });
  auto let_in = [&cluster, wish = std::move(*wish),
                 refusal = refuse_other_database(cluster, request),
                 reply](std::optional<net::Response> denial) {
    if (denial) return reply->send(*std::move(denial));
    if (refusal) return reply->send(*refusal);
    cluster.founder().answer(wish, [&cluster, reply](Result<Bytes> answer) {
      if (!answer.ok()) return reply->send(peer::failure(answer.error()));
      net::Response response = peer::content(std::move(*answer));
      response.headers.emplace_back(bootstrap::kLevelHeader,
                                    std::to_string(cluster.founder().level_max()));
      reply->send(std::move(response));
    });
  };
  check_login(cluster, request, Cluster::Permission::kJoin, has_stranger, std::move(let_in));
}

}  // namespace

void add_join_routes(peer::Routes& routes, Cluster& cluster) {
  using enum peer::Routes::Access;
  routes.add("GET", peer::kIdentityPath, std::bind_front(identify, std::ref(cluster)), kAnyNode);
  routes.add("POST", peer::kJoinPath, std::bind_front(join, std::ref(cluster)), kAnyNode);
  routes.add("POST", bootstrap::kFoundingPath, std::bind_front(bootstrap, std::ref(cluster)),
             kAnyNode);
}

}  // namespace rqlite::port
