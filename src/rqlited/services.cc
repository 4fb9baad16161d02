#include "rqlited/services.h"

#include "storage/replica/store.h"

namespace rqlite::rqlited {

Services::Services(replica::Store& store, port::Cluster& cluster,
                   const transactions::Host::Limits& limits,
                   const watch::Groups::Limits& watch_limits, const Clock& clock)
    : requests(store.database(), store.member(), cluster.forwarder(), clock),
      transactions({store.database(), store.member(), requests, cluster.forwarder(),
                    cluster.client(), clock, cluster.options().port.budget},
                   limits),
      scrubber(store, cluster.client(), clock, [&cluster] { return cluster.headers(); }, {}),
      watched_replica(store.database(), store.member(), clock),
      live_queries(watched_replica, watch_limits, clock) {}

peer::Routes Services::routes() {
  peer::Routes routes;
  requests.add_routes(routes);
  transactions.add_routes(routes);
  scrubber.add_routes(routes);
  return routes;
}

void Services::stop() {
  transactions.host().close();
  scrubber.stop();
}

}  // namespace rqlite::rqlited
