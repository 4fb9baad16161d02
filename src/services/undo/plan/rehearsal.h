#pragma once

#include "services/undo/past.h"
#include "services/undo/plan/plan.h"

namespace rqlite::undo {

// Returns the full-text indexes that their triggers do not bring back to their state before the
// write. A trigger may publish a row and never withdraw it, or the application may maintain a part
// of the index itself. No text tells that, so this runs the undo on the state right after the
// write, compares the indexes, and rolls back. `plan` has not compared anything yet.
Names rehearse(const Plan& plan, const WrittenTables& written, Past& past);

}  // namespace rqlite::undo
