#pragma once

#include <string>
#include <vector>

#include "services/undo/plan/plan.h"
#include "services/undo/plan/rules.h"

namespace rqlite::undo {

// Decides how each full-text index follows the plan's changes of other tables, and sets
// Plan::followed_indexes and Plan::rebuilt_indexes. There are three ways:
//
// 1. Its triggers update it, as they do for the application. Only they know which rows and which
//    parts of them belong into it.
// 2. If that would not reverse the write (see rehearsal.h), an index with content of its own is
//    compared and staged like any table. That is left to the caller.
// 3. One with external content is then rebuilt, if it holds exactly that content. Otherwise a
//    rebuild could make private text searchable, so the index is a conflict.
//
// Returns the indexes of the first and the third kind.
Names plan_full_text(Plan& plan);

// An index that is staged like a table would get back the text of rows that stay as they are. So
// this makes it a conflict if a table that feeds it has one. Returns whether it has changed the
// plan.
bool skip_indexes_of_conflicts(Plan& plan, const Rules& rules);

bool is_full_text(State& state, const Object& object);

// Those with a statement that writes to the index.
std::vector<const Object*> triggers_of(const State& state, const Object& index);

// Stand-ins for the triggers that update the followed indexes: they have no other statements.
std::vector<Object> index_triggers(const Plan& plan);

// With those that the plan creates.
std::vector<std::string> indexes_to_rebuild(const Plan& plan);

}  // namespace rqlite::undo
