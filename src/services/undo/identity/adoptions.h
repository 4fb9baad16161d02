#pragma once

#include "services/undo/identity/id_holders.h"
#include "services/undo/identity/notes.h"
#include "services/undo/plan/plan.h"

namespace rqlite::undo {

// Without enforced foreign keys, a child can outlive its parent. A row that returns under its id
// must not adopt the children of a later row that has had that id.

// Whether the undo may bring back ids of this table that other rows refer to.
bool may_adopt(const Plan& plan, const Change& change);

// Notes a conflict for each such row. `holders` must follow the tables for which may_adopt(), and
// their children.
void note_adoptions(const Plan& plan, IdHolders& holders, Notes& notes);

}  // namespace rqlite::undo
