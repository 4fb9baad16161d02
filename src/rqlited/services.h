#pragma once

#include "cluster/peer/routes.h"
#include "cluster/port/cluster.h"
#include "common/base/clock.h"
#include "services/requests/requests.h"
#include "services/scrub/scrubber.h"
#include "services/transactions/transactions.h"
#include "services/watch/service.h"
#include "services/watch/store_replica.h"

namespace rqlite::replica {
class Store;
}  // namespace rqlite::replica

namespace rqlite::rqlited {

// The services that every node builds on its store and its cluster.
//
// Threads: the main thread constructs, stops and destroys it. The services are thread-safe.
struct Services {
  // `cluster` must be open. The references must outlive *this.
  Services(replica::Store& store, port::Cluster& cluster, const transactions::Host::Limits& limits,
           const watch::Groups::Limits& watch_limits, const Clock& clock);

  // Their routes on the inter-node port, which must end its threads before *this is destroyed.
  [[nodiscard]] peer::Routes routes();
  // Call this before the cluster closes.
  void stop();

  requests::Requests requests;
  transactions::Transactions transactions;
  scrub::Scrubber scrubber;
  watch::StoreReplica watched_replica;
  watch::Service live_queries;  // stop it before the API closes, which its streams use
};

}  // namespace rqlite::rqlited
