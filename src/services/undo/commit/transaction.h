#pragma once

#include <cstdint>
#include <string>

#include "services/undo/plan/plan.h"
#include "services/undo/plan/rules.h"

namespace rqlite::undo {

// The final transaction, which needs the staging tables, and foreign keys off. It fails unless the
// schema is as the plan saw it, all staged rows are there, and there are at most `skip` conflicts.
// It drops the staging tables, so it cannot succeed twice. Its only SELECT returns the number of
// rows that were conflicts.
Script final_transaction(const Plan& plan, const Rules& rules, std::int64_t skip);
// The same for a script, which brings its own staging tables. A table without a key does not show
// that it has run. So that table must have as many rows with the staged values as it has now.
Script final_transaction_of_script(const Plan& plan, const Rules& rules, std::int64_t skip);

// The part of it that changes rows, with no checks and no conflicts; see rehearsal.h.
Script rehearsed_changes(const Plan& plan, const Rules& rules);

// Whether that transaction changes anything but the rows of Plan::changes.
bool changes_more_than_rows(const Plan& plan);

// Explains an error of one of its statements.
std::string explain_failure(const std::string& error);

}  // namespace rqlite::undo
