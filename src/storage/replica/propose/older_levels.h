// How a leader plans a write below cluster level 6, during a rolling upgrade.
//
// Those levels have no open entries, so nothing can stop an entry that is in the log. The leader
// therefore runs some writes before it proposes them, and undoes them. Such a preflight
// (preflight.h) finds out:
//
//   at levels 1 to 5   how many statements finish within db_timeout
//   at levels 1 to 3   whether the write stays within the budget that its entry cannot have
//   at levels 1 to 4   whether it fits while space is short, unless it changes only one row
//   at level 5         whether it fits, if the members have deferred it or the disk is full
#pragma once

#include <cstdint>

#include "storage/replica/propose/resources.h"
#include "storage/replica/propose/write_plan.h"

namespace rqlite::replica {

// The rest of plan_write(), which has set the budget. The step is kPropose or kPreflight.
WritePlan plan_below_level_six(WritePlan plan, const Resources& resources, const WriteFacts& write);

// Whether writes have a time limit that their entries cannot carry, so that the leader enforces it.
bool lacks_budget(std::uint32_t level, const Resources& resources);

}  // namespace rqlite::replica
