#pragma once

#include "services/undo/plan.h"
#include "services/undo/rules.h"

namespace rqlite::undo {

// What only the past can tell about foreign keys. Both functions add to Plan::notes().

// Notes a conflict for each row whose parent's key now belongs to another row: the write has
// deleted the parent and the plan does not restore it, or a row with another primary key has that
// key. ReusedIds does that for the parents that it follows.
void note_lost_parents(Plan& plan);

// Exempts the rows that break a rule only as they did before the write: they had no parent, or kept
// their reference while the write changed the parent's key. Returns whether there are any.
bool note_exemptions(const Plan& plan, const Rules& rules);

}  // namespace rqlite::undo
