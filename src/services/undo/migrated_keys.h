#pragma once

#include "services/undo/id_holders.h"
#include "services/undo/notes.h"
#include "services/undo/plan.h"

namespace rqlite::undo {

// The other checks assume that a foreign key leads to the same table and key in all three states.
// After a migration that changes one of these, history cannot tell which row an old value means
// now. This check then follows each state's own foreign keys, and accepts only a parent whose
// values are unchanged. The same holds for the parents that a parent's key refers to.

// Notes a conflict for each staged row that relies on another parent.
void note_migrated_parents(const Plan& plan, IdHolders& holders, Notes& notes);

// The tables of the past that this check looks into, and that had ids after the write. History may
// know that an id was reused before the migration.
Names tables_with_migrated_ids(const Plan& plan);

}  // namespace rqlite::undo
