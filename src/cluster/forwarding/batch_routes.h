#pragma once

#include "cluster/forwarding/counters.h"
#include "cluster/peer/routes.h"

namespace rqlite::replica {
class Store;
}  // namespace rqlite::replica

namespace rqlite::forwarding {

// The leader's side of LeaderBatchSink. Counts each batch in `received`. Both references must
// outlive the port's requests.
void add_batch_routes(peer::Routes& routes, replica::Store& store, CountByKind& received);

}  // namespace rqlite::forwarding
