#pragma once

#include <stop_token>

#include "cluster/port/cluster.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "services/scrub/scrubber.h"
#include "storage/snapshot/database_files.h"

namespace rqlite::rqlited {

// Another program may change the database of a stopped node, and the log knows nothing of that.
// Without a checksum, a copy of the file looks the same. A member with such a *suspect* database
// serves no client until one of these has happened:
//
// - It has got the database of a leader that is no suspect.
// - It leads, and a majority has the same rows, while no member that answers has others.
// - The operator has deleted its mark.
//
// So suspects never outvote a sound member. A mark on disk keeps the suspicion over a restart.

// Call this before the store opens. A node without other members only logs a warning.
Result<bool> has_suspect_database(FileSystem& files, const snapshot::DatabaseFiles& paths);

// Blocks until the database is no suspect any more. Fails if a stop is requested.
Status clear_suspicion(port::Cluster& cluster, scrub::Scrubber& scrubber, const Clock& clock,
                       const std::stop_token& stop);

}  // namespace rqlite::rqlited
