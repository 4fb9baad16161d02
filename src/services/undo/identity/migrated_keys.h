#pragma once

#include "services/undo/identity/notes.h"
#include "services/undo/plan/plan.h"

namespace rqlite::undo {

// The other checks assume that a foreign key leads to the same table and key as it did when a row
// was staged. After a migration that changes one of these, nothing shows which row an old value
// means. Notes a conflict for each staged row that relies on such a value.
void note_migrated_keys(const Plan& plan, Notes& notes);

}  // namespace rqlite::undo
