#pragma once

#include "services/undo/plan.h"
#include "services/undo/rules.h"

namespace rqlite::undo {

// Adds the statements that undo the rows of `change`, except for the conflicts that `rules` have
// found. The table exists by then, and has no triggers.
//
// They delete, update and insert, in this order. SQLite checks unique values after each row. So a
// reverted row whose value another one needs is moved: it is deleted, and inserted again. All say
// OR ABORT, which overrides an ON CONFLICT clause of the table.
void add_row_statements(const Plan& plan, const Rules& rules, const Change& change, Script& script);

}  // namespace rqlite::undo
