#pragma once

#include <cstdint>

#include "common/base/status.h"

namespace rqlite::rqlited {

// All members must change to another SQLite at the same log entry, or their databases would
// diverge. So a release with a new SQLite applies only its own levels (command::kLevelMin), and
// ships with the program of the release before, as `rqlited-earlier` in the same folder. The two
// replace each other in one process:
//
// - The later program starts the earlier one when it meets a lower level: in its data directory, in
//   the first snapshot that a cluster sends it, or in the archive that it is to restore. It sets
//   RQLITE_LATER_RELEASE to "<its highest level>:<its path>".
// - The earlier program takes part as before, and tells the leader that the node supports that
//   level. When it has applied the entry that raises the level, it starts the later program.
enum class OtherRelease : std::uint8_t { kEarlier, kLater };

// Fails unless this program has the SQLite of its levels.
Status check_sqlite();

// Whether a later release has started this program.
bool has_later_release();
// The highest cluster level that this node supports, with the later release if there is one.
std::uint32_t level_max();

// Replaces this process, and keeps its arguments. Returns only on failure, with advice.
Status start(OtherRelease release);

}  // namespace rqlite::rqlited
