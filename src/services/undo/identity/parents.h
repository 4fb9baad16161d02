#pragma once

#include <string>

#include "services/undo/identity/id_holders.h"
#include "services/undo/identity/notes.h"
#include "services/undo/plan/plan.h"
#include "services/undo/plan/rules.h"

namespace rqlite::undo {

// What only the past can tell about foreign keys.

// Notes a conflict for each row whose parent's key now belongs to another row: the write has
// deleted the parent and the plan does not restore it, or a row with another primary key has that
// key. The same holds for each of its ancestors in ancestors.h. Leaves the ids in the row's own
// columns to reused_ids.h.
void note_lost_parents(Plan& plan, IdHolders& holders, Notes& notes);

// Exempts the rows that break a rule only as they did before the write: they had no parent, or kept
// their reference while the write changed the parent's key. Adds them to Plan::notes(), and returns
// whether there are any.
bool note_exemptions(const Plan& plan, IdHolders& holders, const Rules& rules);
// Notes a conflict for each of these whose child has changed since that call. `notes` is a table
// like Plan::notes().
void note_lapsed_exemptions(const Plan& plan, IdHolders& holders, const Rules& rules,
                            const std::string& notes);

}  // namespace rqlite::undo
