#pragma once

#include "services/undo/past.h"
#include "services/undo/plan.h"

namespace rqlite::undo {

// Adds the conflicts to Plan::notes() that three states cannot show:
//
// - SQLite has given the id of a reverted row, or of a parent, to another row. That looks like an
//   UPDATE. So if such a row has changed, this looks for a state in between that lacks it.
// - An earlier undo has restored the rows of a keyless table already.
//
// Adds a warning if history cannot tell.
void note_later_writes(Plan& plan, Past& past);

}  // namespace rqlite::undo
