#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "common/base/status.h"
#include "services/archive/bucket.h"

namespace rqlite::archive {

// Deletes the objects of `cluster` that none of its remaining backups needs. The backup `newest`,
// which has the entries up to `index`, was just stored; nothing later is deleted. Blocks, and ends
// at the first error. `with_predecessors`: also those of the other clusters that have lost a
// backup. The backups in `alone` count as lost, and can then only be restored without writes.
Status prune(const Bucket& bucket, const std::string& cluster, const std::string& newest,
             std::uint64_t index, bool with_predecessors = false,
             const std::set<std::string>& alone = {});

}  // namespace rqlite::archive
