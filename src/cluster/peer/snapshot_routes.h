#pragma once

#include "cluster/peer/routes.h"
#include "cluster/peer/snapshot_source.h"

namespace rqlite::peer {

// Lets other members fetch this node's snapshot. `source` must outlive the port's requests.
void add_snapshot_routes(Routes& routes, SnapshotSource& source);

}  // namespace rqlite::peer
