#include "cluster/peer_port.h"

#include <optional>
#include <utility>

#include "base/text.h"
#include "cluster/cluster.h"
#include "cluster/scrub_verdict.h"
#include "command/request.h"
#include "membership/founding_messages.h"
#include "net/socket.h"
#include "replica/store.h"

namespace rqlite::cluster {
namespace {

std::optional<std::uint64_t> number_of(const net::Request& request, const char* name) {
  return to_number(request.parameters.text(name, ""));
}

// A browser sends one of these headers, a node sends neither. A web page must not be able to add
// members, for which it would need no response.
bool is_from_web_page(const net::Request& request) {
  return !request.headers->values("Origin").empty() ||
         !request.headers->values("Sec-Fetch-Site").empty();
}

net::Response no_web_pages() {
  return net::Response::text(403, "this port is for nodes, not for web pages");
}

// Bounds the body of requests that any node may send.
constexpr std::uint64_t kOpenBodyBytesMax = 64 << 10;

// Whether the body is known to be within that bound.
bool is_small(const net::Request& head) {
  const auto length = peer::header_of(head, "Content-Length");
  if (!length || !head.headers->values("Transfer-Encoding").empty()) return false;
  return to_number(*length).value_or(UINT64_MAX) <= kOpenBodyBytesMax;
}

// Bounds a member's reason why a snapshot did not arrive.
constexpr std::size_t kReasonBytesMax = 500;

net::Response content(Bytes body) { return {200, "application/octet-stream", {}, std::move(body)}; }

constexpr const char* kStranger =
    "the node is of another cluster, or was not recovered with this one: to join, it needs an "
    "empty data directory";

net::Response no_route(std::string_view path) {
  if (path.starts_with(peer::kFirstProtocol)) return net::Response::text(409, peer::kOtherRelease);
  return net::Response::bare(404);
}

net::Response bad(std::string why) { return peer::failure({Code::kInvalid, std::move(why)}); }

// Answers with the results of a batch.
class BatchReply final : public replica::WriteCallback {
 public:
  explicit BatchReply(std::shared_ptr<net::Reply> reply) : reply_(std::move(reply)) {}
  void applied(raft::Index index, std::vector<command::RequestResult> results) override {
    reply_->send(content(encode(peer::BatchResults{index, std::move(results)})));
  }
  void failed(const Status& why) override { reply_->send(peer::failure_as_leader(why)); }

 private:
  const std::shared_ptr<net::Reply> reply_;
};

}  // namespace

struct PeerPort::Route {
  std::string_view path;
  std::string_view method;
  bool is_open;  // to nodes without a cluster, and before the store opens
  void (PeerPort::*answer)(net::Request, std::shared_ptr<net::Reply>);
};

const PeerPort::Route* PeerPort::find_route(const std::string& path) {
  static const Route kRoutes[] = {
      {peer::kIdentityPath, "GET", true, &PeerPort::identity},
      {peer::kJoinPath, "POST", true, &PeerPort::join},
      {membership::kFoundingPath, "POST", true, &PeerPort::founding},
      {peer::kStreamPath, "GET", false, &PeerPort::stream},
      {peer::kMetaPath, "GET", false, &PeerPort::meta},
      {peer::kSnapshotPath, "GET", false, &PeerPort::snapshot},
      {peer::kPartPath, "GET", false, &PeerPort::snapshot_part},
      {peer::kSnapshotDonePath, "POST", false, &PeerPort::snapshot_done},
      {peer::kBatchPath, "POST", false, &PeerPort::batch},
      {peer::kRequestPath, "POST", false, &PeerPort::request},
      {peer::kTransactionPath, "POST", false, &PeerPort::transaction},
      {peer::kAppliedPath, "GET", false, &PeerPort::applied},
      {kDigestPath, "GET", false, &PeerPort::digest},
      {kDamagePath, "POST", false, &PeerPort::damage},
      {kChangesPath, "GET", false, &PeerPort::changes},
      {kDeliveredPath, "POST", false, &PeerPort::delivered},
  };
  for (const Route& each : kRoutes) {
    if (each.path == path) return &each;
  }
  return nullptr;
}

void PeerPort::handle(net::Request request, std::shared_ptr<net::Reply> reply) {
  if (is_from_web_page(request)) return reply->send(no_web_pages());
  if (request.path.starts_with(peer::kForwardPath)) {
    if (Status status = check_cluster(request); !status.ok()) {
      return reply->send(peer::failure(status));
    }
    request.path.erase(0, peer::kForwardPath.size());
    count_passed_on(request.path);
    request.is_forwarded = true;
    return forwarded_.handle(std::move(request), std::move(reply));
  }
  const Route* route = find_route(request.path);
  if (route == nullptr) {
    cluster_.counters().unknown_routes++;
    return reply->send(no_route(request.path));
  }
  if (request.method != route->method) return reply->send(net::Response::bare(405));
  if (route->answer == &PeerPort::meta) cluster_.counters().meta_requests++;
  if (!route->is_open) {
    if (Status status = check_cluster(request); !status.ok()) {
      return reply->send(peer::failure(status));
    }
  }
  if (Result<net::Parameters> parameters = net::Parameters::parse(request.raw_query);
      parameters.ok()) {
    request.parameters = std::move(*parameters);
  } else {
    return reply->send(bad(parameters.error().text()));
  }
  (this->*route->answer)(std::move(request), std::move(reply));
}

std::optional<net::Response> PeerPort::refusal_of(const net::Request& head) {
  const Route* route = find_route(head.path);
  if (route == nullptr) {
    cluster_.counters().unknown_routes++;
    return no_route(head.path);
  }
  if (head.method != route->method) return net::Response::bare(405);
  if (route->is_open) {
    if (is_small(head)) return std::nullopt;
    return net::Response::text(413, "the request is too large, or does not say how large it is");
  }
  if (Status status = check_cluster(head); !status.ok()) return peer::failure(status);
  return std::nullopt;
}

void PeerPort::admit(net::Request head, std::function<void(Admission)> then) {
  if (is_from_web_page(head)) return then({no_web_pages(), nullptr});
  // Refuse requests before their body is read.
  if (!head.path.starts_with(peer::kForwardPath)) return then({refusal_of(head), nullptr});
  if (Status status = check_cluster(head); !status.ok()) {
    return then({peer::failure(status), nullptr});
  }
  head.path.erase(0, peer::kForwardPath.size());
  head.is_forwarded = true;
  auto counted = [this, path = head.path, then = std::move(then)](Admission admission) {
    // handle() counts the requests that are admitted.
    if (admission.refusal) count_passed_on(path);
    then(std::move(admission));
  };
  forwarded_.admit(std::move(head), std::move(counted));
}

Status PeerPort::check_cluster(const net::Request& request) {
  Status status = cluster_.check_cluster(request);
  replica::Store* store = cluster_.store_;
  if (!status.ok() && request.path == peer::kStreamPath && store != nullptr && !store->waits()) {
    claims_.note(request, store->raft_id(), cluster_.options().node_id);
  }
  return status;
}

void PeerPort::count_passed_on(const std::string& path) {
  cluster_.counters().received[proxy::kind_of(path)]++;
}

void PeerPort::identity(net::Request, std::shared_ptr<net::Reply> reply) {
  reply->send(content(encode(cluster_.identity())));
}

void PeerPort::meta(net::Request, std::shared_ptr<net::Reply> reply) {
  cluster_.counters().meta_answers++;
  reply->send(content(encode(cluster_.meta())));
}

void PeerPort::join(net::Request request, std::shared_ptr<net::Reply> reply) {
  std::optional<peer::JoinRequest> wish = peer::decode_join_request(request.body);
  if (!wish || !wish->asks_again) cluster_.counters().join_requests++;
  if (!wish) return reply->send(net::Response::text(400, "the request cannot be read"));
  if (cluster_.store_.load() == nullptr) {
    return reply->send(net::Response::text(503, "store not open"));
  }
  // A node that has belonged to a cluster can only join that cluster.
  const std::string own = cluster_.store_.load()->cluster_id();
  if (!wish->cluster_id.empty() && wish->cluster_id != own) {
    return reply->send(net::Response{403, net::kTextType, {}, kStranger});
  }
  auto let_in = [this, own, wish = *wish, reply](bool may) {
    if (!may) return reply->send(net::Response{401, net::kTextType, {}, "unauthorized"});
    cluster_.members().join(wish, [own, reply](const membership::MembersService::Joined& joined) {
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
  if (!cluster_.options().may) return let_in(true);
  cluster_.options().may(request, wanted, std::move(let_in));
}

void PeerPort::founding(net::Request request, std::shared_ptr<net::Reply> reply) {
  cluster_.counters().notifications++;
  std::optional<membership::FoundingRequest> wish =
      membership::decode_founding_request(request.body);
  if (!wish) return reply->send(net::Response::text(400, "the request cannot be read"));
  if (cluster_.store_.load() == nullptr) {
    return reply->send(net::Response::text(503, "store not open"));
  }
  auto let_in = [this, wish = std::move(*wish), reply](bool may) {
    if (!may) return reply->send(net::Response{401, net::kTextType, {}, "unauthorized"});
    cluster_.founder().answer(wish, [reply](Result<Bytes> answer) {
      reply->send(answer.ok() ? content(std::move(*answer)) : peer::failure(answer.error()));
    });
  };
  if (!cluster_.options().may) return let_in(true);
  cluster_.options().may(request, Cluster::Permission::kJoin, std::move(let_in));
}

void PeerPort::stream(net::Request request, std::shared_ptr<net::Reply> reply) {
  using Lane = peer::RaftTransport::Lane;
  const auto text_of = [&](std::string_view name) {
    return std::string(peer::header_of(request, name).value_or(""));
  };
  const std::optional<raft::RaftId> from = peer::raft_id_of(text_of(peer::kFromHeader));
  const std::optional<raft::RaftId> to = peer::raft_id_of(text_of(peer::kToHeader));
  if (!from || !to || request.upgrade != peer::kStreamProtocol) {
    return reply->send(bad("this is no stream between members"));
  }
  if (*to != cluster_.options().raft_id) {
    return reply->send(bad("another node answers at this address"));
  }
  const std::optional<command::Release> release =
      command::release_of(text_of(peer::kReleaseHeader));
  if (!release) return reply->send(bad("a stream says which release its sender runs"));
  if (const Status status = command::check_release(*release, cluster_.release()); !status.ok()) {
    return reply->send(bad(status.text()));
  }
  if (const Status met = cluster_.meet(*from, text_of(peer::kStartsHeader)); !met.ok()) {
    return reply->send(bad(met.text()));
  }
  cluster_.note_contact({*from, text_of(peer::kAddressHeader), text_of(peer::kClusterHeader)});
  const Lane lane = request.parameters.has("log") ? Lane::kLog : Lane::kSigns;
  const auto accept = [this, reply, from = *from, lane] {
    reply->upgrade(std::string(peer::kStreamProtocol), {},
                   [this, from, lane](std::unique_ptr<net::Socket> socket, const Bytes& received) {
                     cluster_.raft_transport().accept(from, lane, std::move(socket), received);
                   });
  };
  if (cluster_.starts().is_saved()) return accept();
  reply->post_long([this, reply, accept, from = *from, lane] {
    const Status saved = cluster_.save_meeting(from);
    // A node whose disk is full still needs heartbeats, to know its leader.
    if (saved.ok() || lane == Lane::kSigns) return accept();
    reply->send(peer::failure(saved));
  });
}

void PeerPort::snapshot(net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto from = peer::raft_id_of(peer::header_of(request, peer::kFromHeader).value_or(""));
  if (!from) return reply->send(bad("nobody asks"));
  const bool takes_incoming = number_of(request, "incoming") == 1;
  cluster_.source_->offer(*from, takes_incoming, [reply](Result<peer::SnapshotOffer> offer) {
    reply->send(offer.ok() ? content(encode(*offer)) : peer::failure(offer.error()));
  });
}

void PeerPort::snapshot_part(net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto id = number_of(request, "id");
  const auto file = number_of(request, "file");
  const auto offset = number_of(request, "offset");
  if (!id || !file || *file > static_cast<std::uint64_t>(peer::SnapshotFile::kIncoming) ||
      !offset) {
    return reply->send(bad("there is no such part"));
  }
  cluster_.source_->part(
      *id, static_cast<peer::SnapshotFile>(*file), *offset, number_of(request, "packed") == 1,
      [reply](Result<Bytes> part) {
        reply->send(part.ok() ? content(std::move(*part)) : peer::failure(part.error()));
      });
}

void PeerPort::snapshot_done(net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto from = peer::raft_id_of(peer::header_of(request, peer::kFromHeader).value_or(""));
  const auto arrived = number_of(request, "arrived");
  if (!from || !arrived) return reply->send(bad("nobody says so"));
  cluster_.source_->done(*from, number_of(request, "id").value_or(0), *arrived != 0,
                         peer::message_in(BytesView(request.body).substr(0, kReasonBytesMax)));
  reply->send(net::Response::bare(200));
}

void PeerPort::batch(net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto epoch = number_of(request, "epoch");
  const auto first = number_of(request, "first");
  const auto from = peer::raft_id_of(peer::header_of(request, peer::kFromHeader).value_or(""));
  replica::Store& store = *cluster_.store_.load();
  // A removed node may still have accepted writes.
  const bool is_known = from && (store.membership().contains(*from) || store.has_just_left(*from));
  if (!is_known && !(store.is_leader() && store.is_ready())) {
    // The entry that made it a member may not be applied here yet.
    if (!store.is_leader()) return reply->send(peer::failure({Code::kNotLeader, "not leader"}));
    return reply->send(
        peer::failure({Code::kUnavailable, "this node does not know its members yet"}));
  }
  if (!epoch || !first || !is_known) return reply->send(bad("this is no member's batch"));
  if (!command::is_batch(request.body)) return reply->send(bad("the batch cannot be read"));
  cluster_.counters().received[proxy::RequestKind::kExecute]++;
  store.write(std::move(request.body), {.member = from->value(), .epoch = *epoch, .first = *first},
              std::make_unique<BatchReply>(std::move(reply)));
}

void PeerPort::request(net::Request request, std::shared_ptr<net::Reply> reply) {
  cluster_.counters().received[proxy::RequestKind::kRequest]++;
  cluster_.requests().answer(std::move(request), std::move(reply));
}

void PeerPort::transaction(net::Request request, std::shared_ptr<net::Reply> reply) {
  cluster_.counters().received[proxy::RequestKind::kRequest]++;
  cluster_.transactions().answer(request, std::move(reply));
}

void PeerPort::applied(net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto index = number_of(request, "index");
  if (!index) return reply->send(bad("there is no such index"));
  cluster_.store_.load()->confirm(raft::Index(*index),
                                  std::make_unique<BatchReply>(std::move(reply)));
}

void PeerPort::digest(net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto index = number_of(request, "index");
  if (!index) return reply->send(bad("there is no such index"));
  cluster_.store_.load()->when_scrubbed(
      raft::Index(*index), [reply](const Result<execution::ContentDigest>& digest) {
        reply->send(digest.ok() ? content(encode(*digest)) : peer::failure(digest.error()));
      });
}

void PeerPort::damage(net::Request request, std::shared_ptr<net::Reply> reply) {
  std::optional<std::vector<std::string>> tables = decode_tables(request.body);
  if (!tables) return reply->send(bad("the names of the tables cannot be read"));
  cluster_.store_.load()->replace_damaged(std::move(*tables));
  reply->send(net::Response::bare(200));
}

void PeerPort::changes(net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto after = number_of(request, "after");
  if (!after) return reply->send(bad("there is no such index"));
  if (cluster_.changes_ == nullptr) {
    // As of a member that has captured nothing.
    return reply->send(content(encode(cdc::MissedChanges{})));
  }
  const auto rows = number_of(request, "rows");
  const cdc::Position sent{raft::Index(*after), raft::Index(number_of(request, "part").value_or(0)),
                           rows.value_or(0)};
  cluster_.changes_->ask(sent, rows.has_value(), [reply](Result<Bytes> missed) {
    reply->send(missed.ok() ? content(std::move(*missed)) : peer::failure(missed.error()));
  });
}

void PeerPort::delivered(net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto index = number_of(request, "index");
  if (!index) return reply->send(bad("there is no such index"));
  const auto settled = number_of(request, "settled");
  if (cluster_.changes_ != nullptr) {
    cluster_.changes_->note({raft::Index(*index), raft::Index(settled.value_or(0))});
  }
  reply->send(net::Response::bare(200));
}

}  // namespace rqlite::cluster
