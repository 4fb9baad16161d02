#pragma once

#include "services/undo/plan/plan.h"
#include "services/undo/plan/rules.h"
#include "services/undo/report.h"

namespace rqlite::undo {

// Describes the plan. Precondition: the statements of `rules` have run.
Report preview(const Plan& plan, const Rules& rules);

// Describes the staged row with this id.
Conflict describe_conflict(const Plan& plan, const Change& change, std::int64_t id,
                           std::int64_t reason);

}  // namespace rqlite::undo
