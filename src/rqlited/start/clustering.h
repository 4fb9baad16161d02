#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "cluster/discovery/address_lookup.h"
#include "cluster/discovery/dns_lookup.h"
#include "cluster/discovery/kv_discovery.h"
#include "cluster/membership/joiner.h"
#include "cluster/port/cluster.h"
#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/result.h"
#include "common/base/status.h"
#include "common/net/header_fields.h"
#include "rqlited/flags/options.h"
#include "storage/raft/types.h"
#include "storage/replica/members/membership.h"

namespace rqlite::replica {
class Store;
}  // namespace rqlite::replica

namespace rqlite::rqlited {

// Finds other nodes as -disco-mode says: by DNS, or through a key-value store.
class Discovery {
 public:
  // The error is the text for the user. `may_found`: whether this node may claim a missing key; a
  // node that was removed from its cluster must wait for another to do so. `node` is for modes with
  // a key, and is called only after a call to store(). The clock must outlive the result.
  // Precondition: -disco-mode is set.
  static Result<std::unique_ptr<Discovery>> open(const Options& options, raft::RaftId id,
                                                 bool may_found, discovery::KvDiscovery::Node node,
                                                 const Clock& clock);

  // Exactly one of them is null.
  [[nodiscard]] discovery::SystemLookup* lookup() { return lookup_.get(); }
  [[nodiscard]] discovery::KvDiscovery* store() { return store_.get(); }

  // Any thread.
  [[nodiscard]] discovery::DiscoReport report() const {
    return lookup_ ? lookup_->report() : store_->report();
  }
  void on_leadership_change() {
    if (store_) store_->on_leadership_change();
  }
  // Cancels the current operation and all later ones. Any thread.
  void stop() {
    if (lookup_) lookup_->stop();
    if (store_) store_->stop();
  }

 private:
  Discovery() = default;

  std::unique_ptr<discovery::SystemLookup> lookup_;
  std::unique_ptr<discovery::KvDiscovery> store_;
};

// The only node of a cluster must not join another one. Call this before clients can write: the
// node would acknowledge writes, and then stop.
Status check_may_join(const Options& options, replica::Store& store);

// Gets a node that has opened its store into a cluster, depending on the command line:
//
//   -join  -bootstrap-expect  -disco-mode  has a cluster  what it does
//   no     any                no           no             fails: no cluster to join or found;
//                                                         with a backup to begin with, founds one
//   no     any                no           yes            nothing
//   yes    0                  no           any            joins; fails after some rounds, unless
//                                                         it is a member and knows a leader
//   yes    more               no           any            joins or founds one, until a timeout
//   no     any                dns, dns-srv any            the same, with addresses from DNS
//   no     0                  a store's    no             joins via the key, or claims the key
//   no     0                  a store's    yes            nothing
//
// In the first case, a node without data whose cluster is being recovered joins a peer. With a
// key-value store, the node keeps the key up to date from then on.
//
// Blocks; one thread. A stop ends all waits at once.
class Clustering {
 public:
  struct Dependencies {
    const Options& options;
    port::Cluster& cluster;
    replica::Store& store;
    Discovery* discovery;  // null: no -disco-mode
    const Clock& clock;
    std::function<bool()> stop_is_wanted;
    std::stop_token stop;  // is requested soon after that returns true
    // Addresses of the members of a cluster that is being recovered. Empty: do not join one.
    std::vector<std::string> peers;
    // This node founds a cluster alone, and has the backup that the cluster begins with.
    bool begins_with_backup = false;
    std::string new_cluster_id = {};  // of a cluster that this node bootstraps alone
  };

  // Everything that `deps` refers to must outlive this object.
  explicit Clustering(Dependencies deps) : deps_(std::move(deps)), pause_(deps_.clock) {}

  // Returns ok once this node is in a cluster, else an error with text for the user.
  Status run();
  // Whether run() failed because this node was removed from its cluster.
  [[nodiscard]] bool was_removed() const { return was_removed_; }

  // Callbacks for a Registration: join the cluster at `address`, or found one of this node alone.
  Status join_through(const std::string& address);
  Status found_alone();

 private:
  Status run_now();
  // Waits for a message from other members, at most as long as they need to elect a leader.
  void await_news(const std::function<bool()>& has_come);
  // This node's entry in its own membership, if the name and address there are current.
  [[nodiscard]] std::optional<replica::Membership::Entry> own_entry();
  // Whether this node, with its current name and address, is a member and knows a leader.
  [[nodiscard]] bool takes_part();
  [[nodiscard]] bool takes_part_after_all();
  Status check_join_addresses();
  Status join();
  Status boot(std::function<Result<std::vector<std::string>>()> find_addresses);
  Status register_with_store();
  membership::Joiner joiner(membership::Joiner::Options joining);
  // Records a removal or a join. A join counts once this node's own membership shows it.
  void note(membership::Joiner::Result::Kind outcome);

  const Dependencies deps_;
  Pause pause_;
  net::HeaderFields login_;  // with the name of the database
  bool has_login_ = false;
  bool was_removed_ = false;
};

}  // namespace rqlite::rqlited
