#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/bootstrap/founder.h"
#include "cluster/forwarding/follower_reads.h"
#include "cluster/forwarding/forwarder.h"
#include "cluster/forwarding/leader_batch_sink.h"
#include "cluster/forwarding/leader_proxy.h"
#include "cluster/forwarding/relay.h"
#include "cluster/membership/failure_detector.h"
#include "cluster/membership/members_service.h"
#include "cluster/peer/peer_protocol.h"
#include "cluster/peer/raft_transport.h"
#include "cluster/peer/snapshot_fetch.h"
#include "cluster/peer/snapshot_source.h"
#include "cluster/peer/starts.h"
#include "cluster/port/claims.h"
#include "cluster/port/clock_check.h"
#include "cluster/port/counters.h"
#include "cluster/port/own_store.h"
#include "cluster/port/peer_port.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/net/client.h"
#include "common/net/server.h"
#include "storage/dedup/forwarded_writes.h"
#include "storage/replica/members/cluster_view.h"
#include "storage/replica/members/membership.h"

namespace rqlite::replica {
class Store;
}  // namespace rqlite::replica

namespace rqlite::port {

// This node among the others: its inter-node port, Raft's transport, membership and forwarding.
//
// The port listens before the store opens, because the store needs its transport. Until then it
// refuses requests that need the store. Thread-safe, except for open(), serve(), close() and
// join().
class Cluster final : private peer::RaftTransport::Listener,
                      private forwarding::LeaderProxy::Dependencies,
                      private forwarding::FollowerReads::Dependencies {
 public:
  // The permission that a joining node needs if there is a file of permissions.
  enum class Permission { kJoin, kJoinReadOnly };
  // What a login amounts to. kAnonymous: every client has the permission.
  enum class Login { kRefused, kAnonymous, kOfUser };
  struct Options {
    raft::RaftId raft_id;
    std::string node_id;
    std::string raft_address;  // where other nodes reach this one
    std::string api_url;
    std::string version;
    std::string database = peer::kDefaultDatabase;
    net::Server::Options port;
    net::Client::Options client;
    membership::MembersService::Options members;
    forwarding::LeaderProxy::Options proxy;
    command::Release release;  // the store adds the level of its data
    // Asked on any thread of a leader, before it raises the level beyond this program's.
    std::function<bool()> delays_later_release = [] { return false; };
    bool packs_snapshots = false;  // compresses snapshots to and from this node
    // Tells whether the login in the request's headers has the permission. Called on a thread of
    // the port. Null: every node has all permissions.
    std::function<void(const net::Request&, Permission, std::function<void(Login)>)> may;
    // Clients need a certificate, and nodes do not. So what every client may do does not hold for
    // every node: see join_routes.h.
    bool refuses_strangers = false;
    std::vector<std::string> join_addresses;  // that the operator has named
  };

  // Binds the port. `forwarded` answers client requests that another node passes on; it and the
  // clock must outlive the cluster.
  static Result<std::unique_ptr<Cluster>> listen(Options options, net::Handler& forwarded,
                                                 const Clock& clock);
  ~Cluster() override;
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  [[nodiscard]] raft::Transport& transport() { return transport_; }
  // The store's callback of the same name.
  void on_members(const std::string& cluster_id, const std::string& secret,
                  const replica::Membership& membership) {
    pass_.set(cluster_id, secret);
    transport_.set_members(pass_.text(), membership);
    on_status();  // the leader's address may be known only now
  }

  // The store's callback of the same name.
  void on_status();

  // Reads this node's vote on founding a cluster from `path`. Call before open().
  Status read_vote(bootstrap::Founder::Options options, FileSystem& files, std::string path);
  // Starts to use the store, which must exist until close(). `epoch` marks the writes that this
  // node forwards, and must be greater than at any earlier start.
  void open(replica::Store& store, std::uint64_t epoch);
  // After open(): the port answers these routes of the services, and all of its own.
  void serve(peer::Routes routes);
  // Null until open().
  [[nodiscard]] replica::Store* store() const { return store_; }
  // Until open(): the address of a member whose cluster counts this node as a member. Empty: none
  // has connected.
  [[nodiscard]] std::string claimed_by() EXCLUDES(mutex_);
  // After open(): another cluster that counts this node as its member; see Claims::take().
  [[nodiscard]] std::optional<Claims::Claim> take_claim() { return claims_.take(); }
  // From now on, this node takes no writes from clients, and is not ready, for this reason.
  void end_writes(std::string why) EXCLUDES(mutex_);
  // The same until it is called with an empty reason.
  void hold_back_writes(std::string why) EXCLUDES(mutex_);
  // Ok, or kUnavailable with one of these reasons.
  [[nodiscard]] Status takes_writes() EXCLUDES(mutex_);
  // Called while this node has no cluster, with the id of one that answered its join request. Only
  // the expected cluster may make this node a member: the first that answers, or one that
  // `lets_in`.
  void expect_cluster(const std::string& id, bool lets_in) EXCLUDES(mutex_);
  // Refuses new requests and cancels those in flight. The store must still exist.
  void close();
  // Ends the port's threads. Call after close(), when no other thread can call back into them.
  void join();

  [[nodiscard]] net::Client& client() { return client_; }
  [[nodiscard]] Counters& counters() { return counters_; }
  [[nodiscard]] membership::MembersService& members() { return *members_; }
  [[nodiscard]] bootstrap::Founder& founder() { return *founder_; }
  [[nodiscard]] forwarding::LeaderBatchSink& batch_sink() { return *batch_sink_; }
  // Must begin before open().
  [[nodiscard]] peer::Starts& starts() { return starts_; }
  // Why this node refuses the messages of a member that might lead; empty: it does not.
  [[nodiscard]] std::string why_no_leader() EXCLUDES(mutex_);
  // For status.
  struct Report {
    net::Server::Report port;
    std::vector<net::ClientReport> connections;          // to other nodes, by address
    std::vector<peer::RaftTransport::PeerReport> peers;  // without this node
    peer::SnapshotSource::Report snapshots_out;
    peer::SnapshotFetch::Report snapshots_in;
  };
  [[nodiscard]] Report report();
  [[nodiscard]] const Options& options() const { return options_; }
  [[nodiscard]] command::Release release() const;
  [[nodiscard]] peer::NodeIdentity identity() const {
    return {options_.raft_id, options_.node_id, process_, release()};
  }
  [[nodiscard]] std::string address() const { return port_->address(); }

  // The headers of every request to another member: the cluster and the sender.
  net::HeaderFields headers();
  // Whether the request has those headers of this cluster.
  [[nodiscard]] bool is_from_member(const net::Request& request) {
    return check_cluster(request).ok();
  }
  // Asks the node at `address` to describe itself.
  using OnMeta = std::function<void(Result<peer::NodeMeta>)>;
  void ask_meta(const std::string& address, std::chrono::nanoseconds timeout, OnMeta then);
  // While the cluster awaits its backup: whether this node has it. A leader without the backup
  // hands over to a voter that has it.
  void set_has_backup(bool has) { has_backup_ = has; }
  [[nodiscard]] forwarding::LeaderProxy& leader_proxy() { return *leader_proxy_; }
  [[nodiscard]] forwarding::Relay& relay() { return relay_; }
  [[nodiscard]] forwarding::Forwarder& forwarder() { return *forwarder_; }

 private:
  Cluster(Options options, net::Handler& forwarded, const Clock& clock);

  void on_message(raft::RaftId from, Bytes message) override;
  void on_snapshot(raft::RaftId from, Bytes message) override;
  void on_snapshot_sent(raft::RaftId to, bool sent) override;
  void on_unreachable(raft::RaftId to) override;

  std::optional<replica::Leader> leader() override;

  bool is_healthy_follower() override;
  void ask_read_index(forwarding::FollowerReads::OnIndex then) override;
  void when_applied(raft::Index index, std::move_only_function<void(const Status&)> then) override;
  raft::Index applied_index() override;

  [[nodiscard]] peer::Routes early_routes();
  void accept_stream(const net::Request& request, const std::shared_ptr<net::Reply>& reply);
  // The same as check_cluster(), but it also notes streams from other clusters.
  [[nodiscard]] Status check_member(const net::Request& request);
  // Ok if the request comes from this node's cluster, or from the one that it expects to join.
  [[nodiscard]] Status check_cluster(const net::Request& request) EXCLUDES(mutex_);
  // Called when a member opens a stream, which names its address and its cluster.
  void note_contact(peer::SnapshotFetch::Contact contact) EXCLUDES(mutex_);
  // Checks the release of a member that opens a stream.
  Status meet_release(raft::RaftId member, const std::string& address,
                      const command::Release& theirs) EXCLUDES(mutex_);
  // Why this node refuses the messages of the only voter; empty: it does not.
  [[nodiscard]] std::string voter_refusal() EXCLUDES(mutex_);
  // Checks the starts of a member that opens a stream.
  Status meet(raft::RaftId member, std::string_view starts) EXCLUDES(mutex_);
  // Makes durable what meet() has noted. Blocks. An error means that the member's entries must not
  // be taken.
  Status save_meeting(raft::RaftId member);
  [[nodiscard]] peer::NodeMeta meta();
  [[nodiscard]] net::Call call_for_meta(const std::string& address,
                                        std::chrono::nanoseconds timeout);
  // On the thread of the members' service.
  void look_for_leader(replica::Store& store);
  // Gives up leadership: a leader with a damaged database cannot be sent a snapshot.
  void hand_over_if_damaged(replica::Store& store);
  void look_for_backup(replica::Store& store);
  // Asks all members for their time, now and then, while this node leads.
  void compare_clocks(replica::Store& store);
  static void say_clock_differs(const snapshot::Member& member, std::chrono::seconds ahead);

  const Options options_;
  const Clock& clock_;
  const std::uint64_t process_;
  Counters counters_;
  // Declared before the client, whose calls refer to them.
  std::unique_ptr<dedup::OriginNumbers> origin_numbers_;
  std::unique_ptr<forwarding::LeaderProxy> leader_proxy_;
  forwarding::FollowerReads follower_reads_{*this, client_, clock_};
  ClockCheck clock_check_;
  net::Client client_;
  net::Client stream_client_;  // for Raft's streams, on a thread of its own
  OwnPass pass_{clock_};
  peer::Starts starts_;
  peer::RaftTransport transport_;
  forwarding::Relay relay_{client_, [this] { return headers(); }, options_.proxy.at_once};
  Claims claims_;
  PeerPort handler_;
  std::unique_ptr<net::Server> port_;

  std::atomic<replica::Store*> store_{nullptr};
  std::unique_ptr<OwnStore> own_;
  std::unique_ptr<peer::SnapshotSource> source_;
  std::unique_ptr<peer::SnapshotFetch> fetch_;
  membership::LeaderWatch leader_watch_;  // used on the thread of the members' service
  std::unique_ptr<membership::MembersService> members_;
  TimePoint next_hand_over_{};    // likewise
  TimePoint backup_sought_at_{};  // likewise
  std::atomic<bool> has_backup_{false};
  std::unique_ptr<bootstrap::Founder> founder_;
  std::unique_ptr<forwarding::LeaderBatchSink> batch_sink_;
  std::unique_ptr<forwarding::Forwarder> forwarder_;

  std::atomic<bool> refuses_writes_{false};  // whether one of the two reasons is set

  Mutex mutex_;
  std::map<raft::RaftId, peer::SnapshotFetch::Contact> contacts_ GUARDED_BY(mutex_);
  std::string expected_cluster_ GUARDED_BY(mutex_);
  std::string claimed_by_ GUARDED_BY(mutex_);
  std::string voter_refusal_ GUARDED_BY(mutex_);
  // Why the last stream of a member was refused for its release.
  std::map<raft::RaftId, std::string> release_refusals_ GUARDED_BY(mutex_);
  std::string why_no_writes_ GUARDED_BY(mutex_);
  std::string why_no_writes_yet_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::port
