#pragma once

#include "services/undo/plan.h"
#include "services/undo/report.h"
#include "services/undo/rules.h"

namespace rqlite::undo {

// Describes the plan. Precondition: the statements of `rules` have run.
Report preview(const Plan& plan, const Rules& rules);

// Describes the staged row with this id.
Conflict describe_conflict(const Plan& plan, const Change& change, std::int64_t id,
                           std::int64_t reason);

}  // namespace rqlite::undo
