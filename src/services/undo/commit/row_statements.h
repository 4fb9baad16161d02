#pragma once

#include "services/undo/plan/plan.h"
#include "services/undo/plan/rules.h"

namespace rqlite::undo {

// Adds the statements that undo the rows of `change`, except for the conflicts that `rules` have
// found. The table exists by then, and has no triggers but those of full_text.h.
//
// They delete, update and insert, in this order. SQLite checks unique values after each row. So a
// reverted row whose value another one needs is moved: it is deleted, and inserted again. If the
// table may have an ON CONFLICT clause, all override it. Otherwise they do not, because that would
// also override an INSERT OR REPLACE of its triggers.
void add_row_statements(const Plan& plan, const Rules& rules, const Change& change, Script& script);

}  // namespace rqlite::undo
