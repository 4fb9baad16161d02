#pragma once

#include <stop_token>

#include "cluster/port/cluster.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "services/scrub/scrubber.h"
#include "storage/snapshot/database_files.h"

namespace rqlite::rqlited {

// suspicion.h says when a member's database is a suspect, and how that ends.

// Call this before the store opens. A node without other members only logs a warning.
Result<bool> has_suspect_database(FileSystem& files, const snapshot::DatabaseFiles& paths);

// Blocks until the database is no suspect any more. Fails if a stop is requested. If the wait
// depends on the operator, it tells the service manager that the node has started.
Status clear_suspicion(port::Cluster& cluster, scrub::Scrubber& scrubber, const Clock& clock,
                       const std::stop_token& stop);

}  // namespace rqlite::rqlited
