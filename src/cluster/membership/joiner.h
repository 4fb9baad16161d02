#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cluster/peer/peer_protocol.h"
#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/random.h"
#include "common/base/result.h"
#include "common/base/status.h"
#include "common/net/client.h"

namespace rqlite::membership {

// Refuses addresses of the client API, which users confuse with inter-node addresses: kInvalid
// names one. Removes the addresses of nodes from `addresses`. The rest may use TLS where `client`
// does not, or the reverse, and should be checked that way too. Asks all at once, and each at most
// twice. An address that does not answer within `patience` may be that of a node that has not
// started yet. Blocks until done or `stop_is_wanted`, which is called many times a second; not on
// the client's thread.
Status check_join_addresses(net::Client& client, std::vector<std::string>& addresses,
                            std::chrono::nanoseconds patience,
                            const std::function<bool()>& stop_is_wanted);

// Asks members of a cluster to let this node in, until one does. Blocks. Used by one thread.
class Joiner {
 public:
  struct Options {
    int attempts = 5;                                            // rounds, each over all addresses
    std::chrono::nanoseconds interval{std::chrono::seconds(3)};  // between rounds
    std::chrono::nanoseconds timeout{std::chrono::seconds(5)};   // of each step of a request
    // Of a whole request, including name lookup and connecting.
    std::chrono::nanoseconds patience{std::chrono::hours(1)};
    net::HeaderFields login = {};  // credentials; empty: none
    bool is_named = false;         // whether `login` names a user
    // The headers by which a node that has a cluster proves that it belongs to it.
    std::function<net::HeaderFields()> member_headers = [] { return net::HeaderFields(); };
    std::function<bool()> stop_is_wanted = [] { return false; };
    // Whether this node already takes part in its cluster, and need not join.
    std::function<bool()> takes_part = [] { return false; };
    // Called with the cluster id of each node that answers, and whether it lets this node in.
    std::function<void(const std::string& cluster_id, bool lets_in)> heard_of =
        [](const std::string&, bool) {};
    // Called before the node at an address is asked. An error ends that attempt.
    std::function<Status(const std::string& address)> check_node = [](const std::string&) {
      return Status();
    };
  };
  // Makes the request, anew for each attempt because it may change.
  using MakeRequest = std::function<peer::JoinRequest()>;

  // `client` and `sleeper` must outlive it. To stop it at once, wake the sleeper.
  Joiner(net::Client& client, Sleeper& sleeper, Options options, MakeRequest make_request)
      : client_(client),
        sleeper_(sleeper),
        options_(std::move(options)),
        make_request_(std::move(make_request)) {}

  struct Result {
    enum class Kind { kJoined, kFailed, kRemoved, kStopped } outcome = Kind::kFailed;
    std::string address;  // that was asked first
    std::string text;     // the reason for a failure
  };
  // Makes all rounds, and logs their results. If an address fails and this node already takes part
  // in its cluster, it has joined: the addresses may be those of former members.
  Result join(const std::vector<std::string>& addresses);
  // One round.
  Result join_once(const std::vector<std::string>& addresses);
  // Asks one address, and follows redirects to the leader. Waits until this node has caught up.
  Result ask(const std::string& address);

 private:
  // False: stopped.
  [[nodiscard]] bool pause(Nanos time);

  net::Client& client_;
  Sleeper& sleeper_;
  const Options options_;
  const MakeRequest make_request_;
};

// Gets a node into a cluster whose nodes are started together, in any order: joins the cluster if
// there is one, or founds it with the others. Also for a restart, and for an additional node.
//
// Blocks. Has no thread, clock or socket of its own.
class BootLoop {
 public:
  struct Options {
    Nanos timeout{std::chrono::seconds(120)};  // checked between passes
    Nanos wait_min{std::chrono::seconds(1)};   // between passes, at random
    Nanos wait_max{std::chrono::seconds(2)};
    bool wants_vote = true;
  };
  struct Dependencies {
    // Whether this node is in a cluster whose leader it knows.
    std::function<bool()> is_done;
    std::function<Result<std::vector<std::string>>()> find_addresses;
    // Makes one round over all addresses.
    std::function<Joiner::Result(const std::vector<std::string>&)> join;
    // Tries to found a cluster with these nodes; null: this node does not.
    std::function<void(const std::vector<std::string>&)> found;
    Sleeper& sleeper;
    const Clock& clock;
  };

  // What `deps` refers to must outlive it.
  BootLoop(Options options, Dependencies deps, Random random)
      : options_(options), deps_(std::move(deps)), random_(random) {}

  // Ok: this node is a member. kUnavailable: it was stopped, or ran into the timeout. kInvalid: the
  // cluster has removed it. The text is for users.
  Status run();

 private:
  // The result of run(); nullopt: make another pass.
  std::optional<Status> pass();
  [[nodiscard]] Nanos wait_time();

  const Options options_;
  const Dependencies deps_;
  Random random_;
};

}  // namespace rqlite::membership
