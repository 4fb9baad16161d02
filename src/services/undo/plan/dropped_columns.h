#pragma once

#include "services/undo/plan/plan.h"
#include "services/undo/plan/rules.h"

namespace rqlite::undo {

// Finds a table from which the write has only dropped columns, and whose rows are in conflict.
// Turns its two changes into one that keeps_rows. Returns false if there is none; otherwise `rules`
// are out of date.
bool keep_later_rows(Plan& plan, const Rules& rules);

}  // namespace rqlite::undo
