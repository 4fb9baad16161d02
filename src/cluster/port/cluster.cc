#include "cluster/port/cluster.h"

#include <functional>
#include <set>
#include <utility>

#include "cluster/forwarding/batch_routes.h"
#include "cluster/forwarding/read_index.h"
#include "cluster/membership/membership_changer.h"
#include "cluster/peer/snapshot_routes.h"
#include "cluster/port/join_routes.h"
#include "common/base/advice.h"
#include "common/base/date_time.h"
#include "common/base/duration.h"
#include "common/base/log.h"
#include "common/base/random.h"
#include "common/net/socket.h"
#include "storage/replica/integrity.h"
#include "storage/replica/store.h"

namespace rqlite::port {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kMetaBytesMax = 64 << 10;
constexpr auto kPatience = 1s;
constexpr auto kLeaderPatience = 10s;  // without a leader, until the log says so
constexpr auto kHandOverEvery = 1s;    // between attempts to give up leadership
constexpr auto kSeekBackupEvery = 500ms;

net::Client::Options for_streams(net::Client::Options options) {
  options.thread_name = "peer-streams";
  return options;
}

void answer_meta(const net::CallResult& result, const Cluster::OnMeta& then) {
  if (!result.response.ok()) return then(result.response.error());
  const net::ClientResponse& response = *result.response;
  if (response.status != 200) {
    return then(peer::failure_of(response.status, response.headers, response.body));
  }
  std::optional<peer::NodeMeta> meta = peer::decode_node_meta(response.body);
  if (!meta) return then(Status(Code::kInvalid, "its answer cannot be read"));
  then(std::move(*meta));
}

// The entry of `member` if it is the only voter; otherwise null.
const replica::Membership::Entry* only_voter(const replica::Membership& members,
                                             raft::RaftId member) {
  const replica::Membership::Entry* entry = members.find(member);
  return entry != nullptr && entry->votes && members.voters() == 1 ? entry : nullptr;
}

}  // namespace

Result<std::unique_ptr<Cluster>> Cluster::listen(Options options, net::Handler& forwarded,
                                                 const Clock& clock) {
  std::unique_ptr<Cluster> made(new Cluster(std::move(options), forwarded, clock));
  Result<std::unique_ptr<net::Server>> port =
      net::Server::listen(made->options_.port, made->handler_);
  if (!port.ok()) return port.error();
  made->port_ = std::move(*port);
  made->port_->start();
  return made;
}

Cluster::Cluster(Options options, net::Handler& forwarded, const Clock& clock)
    : options_(std::move(options)),
      clock_(clock),
      process_(random_from_system()),
      client_(options_.client),
      stream_client_(for_streams(options_.client)),
      transport_(
          options_.raft_id, options_.raft_address, stream_client_, clock, *this,
          [this] { return release(); }, &starts_),
      handler_(early_routes(), std::bind_front(&Cluster::check_member, this), forwarded, counters_),
      leader_watch_(kLeaderPatience) {}

Cluster::~Cluster() {
  close();
  join();
}

void Cluster::on_status() {
  if (store_.load() == nullptr) return;
  // On another thread, because the store waits for this callback.
  (void)client_.later(0s, [this] {
    leader_proxy_->leader_changed();
    batch_sink_->leader_changed();
  });
}

Status Cluster::read_vote(bootstrap::Founder::Options options, FileSystem& files,
                          std::string path) {
  Result<std::unique_ptr<bootstrap::Founder>> founder =
      bootstrap::Founder::open(std::move(options), files, std::move(path), client_);
  if (!founder.ok()) return founder.error();
  founder_ = std::move(*founder);
  return {};
}

void Cluster::open(replica::Store& store, std::uint64_t epoch) {
  own_ = std::make_unique<OwnStore>(store, pass_, options_.version, options_.release,
                                    options_.delays_later_release);
  source_ = std::make_unique<peer::SnapshotSource>(
      *own_, clock_, peer::SnapshotSource::Options{.packs = options_.packs_snapshots});
  fetch_ = std::make_unique<peer::SnapshotFetch>(
      *own_, client_, clock_, peer::SnapshotFetch::Options{.packs = options_.packs_snapshots});
  batch_sink_ = std::make_unique<forwarding::LeaderBatchSink>(*own_, client_);
  membership::MembersService::Options members = options_.members;
  members.node_id = options_.node_id;
  members.raft_address = options_.raft_address;
  members.on_look = [this, &store] {
    source_->expire();
    // If that fails, as on a full disk, the next look tries again.
    (void)starts_.save(store.member().cluster_id());
    if (store_.load() == nullptr) return;  // open() has not ended
    look_for_leader(store);
    hand_over_if_damaged(store);
    look_for_backup(store);
    compare_clocks(store);
  };
  members_ = std::make_unique<membership::MembersService>(
      *own_, client_, clock_, counters_.membership, std::move(members),
      [this](raft::RaftId id) { return transport_.heard_at(id); });
  origin_numbers_ = std::make_unique<dedup::OriginNumbers>(store.member().raft_id(), epoch);
  forwarding::LeaderProxy::Dependencies& dependencies = *this;
  leader_proxy_ = std::make_unique<forwarding::LeaderProxy>(
      dependencies, client_, *origin_numbers_, counters_.proxy, clock_, options_.proxy);
  forwarder_ = std::make_unique<forwarding::Forwarder>(
      store.member(), *leader_proxy_, follower_reads_, client_, [this] { return headers(); },
      clock_);
  founder_->start(store.member());
  store_ = &store;
  leader_proxy_->leader_changed();  // there may be a leader already
}

peer::Routes Cluster::early_routes() {
  peer::Routes routes;
  add_join_routes(routes, *this);
  // Before the store opens, check_member() refuses a stream, and notes who has asked for it.
  routes.add("GET", peer::kStreamPath, std::bind_front(&Cluster::accept_stream, this));
  routes.add("GET", peer::kMetaPath, [this](const net::Request&, const auto& reply) {
    counters_.meta_answers++;
    reply->send(peer::content(encode(meta())));
  });
  return routes;
}

void Cluster::serve(peer::Routes routes) {
  peer::add_snapshot_routes(routes, *source_);
  forwarding::add_batch_routes(routes, *store_.load(), counters_.received);
  forwarding::add_read_index_route(routes, *store_.load(), clock_);
  handler_.serve(std::move(routes));
}

void Cluster::close() {
  // Streams first: the port must not wait for them.
  transport_.close();
  stream_client_.close();
  client_.close();
  if (fetch_) fetch_->close();
  if (founder_) founder_->stop();
  if (members_) members_->stop();
  if (source_) source_->close();
  if (port_) port_->stop(kPatience);
}

void Cluster::join() {
  if (port_) port_->join();
  relay_.join();
}

void Cluster::expect_cluster(const std::string& id, bool lets_in) {
  MutexLock lock(mutex_);
  if (lets_in || expected_cluster_.empty()) expected_cluster_ = id;
}

std::string Cluster::claimed_by() {
  MutexLock lock(mutex_);
  return claimed_by_;
}

void Cluster::end_writes(std::string why) {
  MutexLock lock(mutex_);
  why_no_writes_ = std::move(why);
  refuses_writes_ = true;
}

void Cluster::hold_back_writes(std::string why) {
  MutexLock lock(mutex_);
  why_no_writes_yet_ = std::move(why);
  refuses_writes_ = !why_no_writes_.empty() || !why_no_writes_yet_.empty();
}

Status Cluster::takes_writes() {
  if (replica::Store* store = store_) {
    // A suspect would tell its queue's clients the wrong results.
    if (store->member().is_suspect()) return store->member().has_data();
    RETURN_IF_ERROR(store->view().has_served_level());
  }
  if (!refuses_writes_) return {};
  // That reason says more.
  if (replica::Store* store = store_; store != nullptr) RETURN_IF_ERROR(store->member().has_data());
  MutexLock lock(mutex_);
  const std::string& why = why_no_writes_.empty() ? why_no_writes_yet_ : why_no_writes_;
  return why.empty() ? Status() : Status(Code::kUnavailable, why);
}

Status Cluster::check_member(const net::Request& request) {
  Status status = check_cluster(request);
  replica::Store* store = store_;
  if (!status.ok() && request.path == peer::kStreamPath && store != nullptr &&
      !store->member().waits()) {
    claims_.note(request, store->member().raft_id(), options_.node_id);
  }
  return status;
}

Status Cluster::check_cluster(const net::Request& request) {
  replica::Store* store = store_;
  if (store == nullptr) {
    // Only members open streams, and only to members.
    if (request.path == peer::kStreamPath) {
      MutexLock lock(mutex_);
      claimed_by_ = peer::header_of(request, peer::kAddressHeader).value_or("");
    }
    return {Code::kUnavailable, "store not open"};
  }
  const std::string own = store->member().cluster_id();
  const std::string_view pass = peer::header_of(request, peer::kClusterHeader).value_or("");
  const std::string_view named = peer::cluster_in(pass);
  if (own.empty()) {
    const auto to = peer::header_of(request, peer::kToHeader);
    MutexLock lock(mutex_);
    if (to && peer::raft_id_of(*to) == options_.raft_id && !expected_cluster_.empty() &&
        named == expected_cluster_) {
      return {};
    }
    return {Code::kInvalid, "this node is of no cluster yet"};
  }
  if (named == own) {
    // The path says only whether this node leads. A member that was down when the cluster got its
    // secret has to know that before it opens its data (rqlited/start/leader_news.h).
    return request.path == peer::kAppliedPath ? Status() : pass_.check(pass);
  }
  return {Code::kInvalid,
          "this node is of another cluster, or was recovered from other data: after a recovery of "
          "one node by itself, others join it with empty data directories. " +
              std::string(kKeepQueueAdvice)};
}

void Cluster::accept_stream(const net::Request& request, const std::shared_ptr<net::Reply>& reply) {
  using Lane = peer::RaftTransport::Lane;
  const auto text_of = [&](std::string_view name) {
    return std::string(peer::header_of(request, name).value_or(""));
  };
  const std::optional<raft::RaftId> from = peer::raft_id_of(text_of(peer::kFromHeader));
  const std::optional<raft::RaftId> to = peer::raft_id_of(text_of(peer::kToHeader));
  if (!from || !to || request.upgrade != peer::kStreamProtocol) {
    return reply->send(peer::bad_request("this is no stream between members"));
  }
  if (*to != options_.raft_id) {
    return reply->send(peer::bad_request("another node answers at this address"));
  }
  const std::optional<command::Release> release =
      command::release_of(text_of(peer::kReleaseHeader));
  if (!release)
    return reply->send(peer::bad_request("a stream says which release its sender runs"));
  if (const Status fits = meet_release(*from, text_of(peer::kAddressHeader), *release); !fits.ok())
    return reply->send(peer::bad_request(fits.text()));
  if (const Status met = meet(*from, text_of(peer::kStartsHeader)); !met.ok()) {
    return reply->send(peer::bad_request(met.text()));
  }
  note_contact({*from, text_of(peer::kAddressHeader), text_of(peer::kClusterHeader)});
  const Lane lane = request.parameters.has("log") ? Lane::kLog : Lane::kSigns;
  const auto accept = [this, reply, from = *from, lane] {
    reply->upgrade(std::string(peer::kStreamProtocol), {},
                   [this, from, lane](std::unique_ptr<net::Socket> socket, const Bytes& received) {
                     transport_.accept(from, lane, std::move(socket), received);
                   });
  };
  if (starts_.is_saved()) return accept();
  reply->post_long([this, reply, accept, from = *from, lane] {
    const Status saved = save_meeting(from);
    // A node whose disk is full still needs heartbeats, to know its leader.
    if (saved.ok() || lane == Lane::kSigns) return accept();
    reply->send(peer::failure(saved));
  });
}

void Cluster::note_contact(peer::SnapshotFetch::Contact contact) {
  pass_.learn(contact.pass);
  transport_.learn(contact.id, contact.address, pass_.text());
  MutexLock lock(mutex_);
  contacts_[contact.id] = std::move(contact);
}

Status Cluster::meet_release(raft::RaftId member, const std::string& address,
                             const command::Release& theirs) {
  Status status = command::check_release(theirs, release());
  MutexLock lock(mutex_);
  if (status.ok()) {
    release_refusals_.erase(member);
  } else if (std::exchange(release_refusals_[member], status.text()) != status.text()) {
    warn("cluster", "this node refuses the messages of the node at {}: {}", address, status.text());
  }
  return status;
}

Status Cluster::meet(raft::RaftId member, std::string_view starts) {
  const replica::Store::Report report = store_.load()->report();
  const replica::Membership::Entry* entry = only_voter(report.cluster.membership, member);
  if (entry == nullptr) return starts_.meet(member, starts, std::nullopt);
  Status status = starts_.meet(member, starts,
                               peer::OnlyVoter{report.cluster.members_index, report.raft.commit});
  MutexLock lock(mutex_);
  if (std::exchange(voter_refusal_, status.text()) != status.text() && !status.ok()) {
    warn("cluster", "this node refuses the messages of node {} at {}: {}", entry->member.node_id,
         entry->member.raft_address, status.text());
  }
  return status;
}

Status Cluster::save_meeting(raft::RaftId member) {
  replica::Store& store = *store_.load();
  const Status status = starts_.save(store.member().cluster_id());
  // The starts of other members are not checked, so the next look may save them.
  const replica::Membership members = store.member().membership();
  return only_voter(members, member) == nullptr ? Status() : status;
}

std::string Cluster::why_no_leader() {
  MutexLock lock(mutex_);
  if (!voter_refusal_.empty() || release_refusals_.empty()) return voter_refusal_;
  return release_refusals_.begin()->second;
}

std::string Cluster::voter_refusal() {
  MutexLock lock(mutex_);
  return voter_refusal_;
}

void Cluster::on_message(raft::RaftId from, Bytes message) {
  if (replica::Store* store = store_) store->inbox().deliver(from, std::move(message));
}

void Cluster::on_snapshot(raft::RaftId from, Bytes message) {
  peer::SnapshotFetch::Contact contact;
  {
    MutexLock lock(mutex_);
    const auto found = contacts_.find(from);
    if (found == contacts_.end()) return;
    contact = found->second;
  }
  replica::Store* store = store_;
  if (store == nullptr) return;
  store->inbox().hear(from, message);
  fetch_->begin(std::move(contact), std::move(message));
}

void Cluster::on_snapshot_sent(raft::RaftId to, bool sent) {
  if (store_.load() != nullptr) source_->announced(to, sent);
}

void Cluster::on_unreachable(raft::RaftId to) {
  replica::Store* store = store_;
  if (store == nullptr) return;
  if (store->member().is_leader()) counters_.failed_heartbeats++;
  store->consensus().report_unreachable(to);
}

Cluster::Report Cluster::report() {
  Report report;
  report.port = port_->report();
  report.connections = client_.report();
  report.peers = transport_.report();
  if (store_.load() != nullptr) {
    report.snapshots_out = source_->report();
    report.snapshots_in = fetch_->report();
  }
  return report;
}

command::Release Cluster::release() const {
  return store_.load() == nullptr ? options_.release : own_->release();
}

peer::NodeMeta Cluster::meta() {
  peer::NodeMeta meta{options_.api_url, options_.version, {}, options_.release.level_max};
  if (replica::Store* store = store_) {
    meta.commit = store->report().raft.commit;
    meta.has_backup = has_backup_ && store->view().awaits_backup();
    meta.is_suspect = store->member().is_suspect();
  }
  return meta;
}

net::HeaderFields Cluster::headers() {
  net::HeaderFields fields = {{std::string(peer::kFromHeader), peer::to_text(options_.raft_id)}};
  if (store_.load() != nullptr) fields.emplace_back(peer::kClusterHeader, pass_.text());
  return fields;
}

net::Call Cluster::call_for_meta(const std::string& address, std::chrono::nanoseconds timeout) {
  return {.address = address,
          .target = std::string(peer::kMetaPath),
          .headers = headers(),
          .timeout = timeout,
          .connect_timeout = timeout};
}

void Cluster::ask_meta(const std::string& address, std::chrono::nanoseconds timeout, OnMeta then) {
  net::Call call = call_for_meta(address, timeout);
  auto again = [this, call, then](const net::CallResult& result) mutable {
    if (!result.stale) return answer_meta(result, then);
    // The other node has restarted since this connection was made.
    counters_.meta_retries++;
    call.fresh = true;
    client_.fetch(std::move(call), kMetaBytesMax,
                  [then](const net::CallResult& last) { answer_meta(last, then); });
  };
  client_.fetch(std::move(call), kMetaBytesMax, std::move(again));
}

void Cluster::look_for_leader(replica::Store& store) {
  const replica::Membership membership = store.member().membership();
  // A node without a cluster reports on its search itself. A removed node knows the reason.
  const bool expects_one = membership.contains(options_.raft_id);
  if (!leader_watch_.look(!expects_one || store.member().leader().has_value(), clock_.now()))
    return;
  std::set<raft::RaftId> reached;
  for (const peer::RaftTransport::PeerReport& peer : transport_.report()) {
    if (peer.connected) reached.insert(peer.id);
  }
  log("cluster", "{}",
      membership::why_no_leader(kLeaderPatience, options_.raft_id, options_.raft_address,
                                membership, reached));
}

void Cluster::hand_over_if_damaged(replica::Store& store) {
  if (!store.integrity().awaits_replacement() || !store.member().is_leader()) return;
  if (clock_.now() < next_hand_over_) return;
  next_hand_over_ = clock_.now() + kHandOverEvery;
  members_->hand_over("", [](const Status& status) {
    if (!status.ok()) log("cluster", "no other node can lead yet: {}", status.text());
  });
}

void Cluster::look_for_backup(replica::Store& store) {
  if (!store.view().awaits_backup() || !store.member().is_leader() || has_backup_) return;
  if (clock_.now() < backup_sought_at_ + kSeekBackupEvery) return;
  backup_sought_at_ = clock_.now();
  const replica::Membership membership = store.member().membership();
  for (const auto& [id, entry] : membership.entries()) {
    if (id == options_.raft_id || !entry.votes) continue;
    ask_meta(entry.member.raft_address, kPatience,
             [this, node_id = entry.member.node_id](const Result<peer::NodeMeta>& meta) {
               if (!meta.ok() || !meta->has_backup) return;
               members_->hand_over(node_id, [node_id](const Status& status) {
                 if (!status.ok()) return;
                 log("cluster", "node {} leads, because it has the backup to restore", node_id);
               });
             });
  }
}

void Cluster::compare_clocks(replica::Store& store) {
  if (!store.member().is_leader() || !clock_check_.is_due(clock_.now())) return;
  const replica::Membership membership = store.member().membership();
  for (const auto& [id, entry] : membership.entries()) {
    if (id == options_.raft_id) continue;
    const WallTime asked = clock_.wall_now();
    client_.fetch(call_for_meta(entry.member.raft_address, kPatience), kMetaBytesMax,
                  [this, from = id, member = entry.member, asked](const net::CallResult& result) {
                    if (!result.response.ok()) return;
                    const auto date = net::find_field(result.response->headers, "Date");
                    const auto theirs = parse_http_date(date.value_or(""));
                    if (!theirs) return;
                    const auto ahead = clock_check_.heard(from, *theirs, asked, clock_.wall_now());
                    if (ahead) say_clock_differs(member, *ahead);
                  });
  }
}

void Cluster::say_clock_differs(const snapshot::Member& member, std::chrono::seconds ahead) {
  if (ahead == 0s) {
    return log("cluster", "the clock of node {} agrees with that of this node again",
               member.node_id);
  }
  log("cluster",
      "the clock of node {} at {} is {} {} that of this node, the leader: CURRENT_TIMESTAMP jumps "
      "when another node leads. Synchronize the clocks",
      member.node_id, member.raft_address, format_duration(std::chrono::abs(ahead)),
      ahead > 0s ? "ahead of" : "behind");
}

std::optional<replica::Leader> Cluster::leader() { return store_.load()->member().leader(); }

bool Cluster::is_healthy_follower() {
  replica::Store& store = *store_.load();
  // A voter whose messages this node refuses may have other entries at the same indexes.
  return !store.member().is_leader() && store.member().is_ready() && !store.member().is_damaged() &&
         store.consensus().can_write() && voter_refusal().empty();
}

void Cluster::ask_read_index(forwarding::FollowerReads::OnIndex then) {
  const std::optional<replica::Leader> to = leader();
  if (!to) return then(Status(Code::kNoLeader, "leader not found"));
  forwarding::fetch_read_index(client_, to->member.raft_address, headers(), std::move(then));
}

void Cluster::when_applied(raft::Index index, std::move_only_function<void(const Status&)> then) {
  store_.load()->database().when_readable(index, forwarding::FollowerReads::kWaitMax,
                                          std::move(then));
}

raft::Index Cluster::applied_index() { return store_.load()->database().applied_index(); }

}  // namespace rqlite::port
