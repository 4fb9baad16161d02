#pragma once

#include "services/undo/plan/plan.h"

namespace rqlite::undo {

// For a keyless table with conflicts, whose cause may be that VACUUM or a rebuild has given its
// rows other rowids. Matches the rows by their values instead:
//
// - A row that the write has only moved is no longer staged.
// - A staged row gets the rowid that it has now, if the table has as many rows with its values as
//   after the write. With another number, it is unknown which of them the write has stored.
void realign(const Plan& plan, Change& change);

}  // namespace rqlite::undo
