#pragma once

#include "services/undo/identity/id_holders.h"
#include "services/undo/identity/notes.h"
#include "services/undo/plan/plan.h"

namespace rqlite::undo {

// The conflicts that arise because SQLite reuses ids, in the columns of id_columns.h.

// The tables on whose ids the plan relies.
Names tables_with_needed_ids(const Plan& plan);

// Notes a conflict for each staged row with an id that means another row now. `holders` must follow
// those tables.
void note_reused_ids(Plan& plan, IdHolders& holders, Notes& notes);

}  // namespace rqlite::undo
