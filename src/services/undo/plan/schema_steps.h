#pragma once

#include <string>
#include <vector>

#include "services/undo/plan/plan.h"

namespace rqlite::undo {

// The selected objects that differ between the two past states. Triggers also differ if they fire
// in another order.
std::vector<Step> schema_steps(const States& states, const Selection& selection);

// Why the present schema does not allow one of the plan's steps; empty if it does.
std::string conflict_of(const Step& step, const Plan& plan);

}  // namespace rqlite::undo
