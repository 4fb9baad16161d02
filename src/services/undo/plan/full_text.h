#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "services/undo/plan/plan.h"

namespace rqlite::undo {

// Decides how each full-text index follows the plan's changes of other tables:
//
// 1. Its triggers update it, as they do for the application. Only they know which rows and which
//    parts of them belong into it. These are Plan::followed_indexes.
// 2. If that would not reverse the write (see rehearsal.h), an index with content of its own is
//    compared and staged like any table. That is left to the caller.
// 3. Any other stays as it is.
//
// Returns the indexes of the first and the third kind. index_proof.h checks the result.
Names plan_full_text(Plan& plan);

// Whether `sql` names the table, or a view that does. The name is in lower case.
bool reads(const State& state, std::string_view sql, const std::string& table, Names seen = {});

bool is_full_text(State& state, const Object& object);

// Those with a statement that writes to the index.
std::vector<const Object*> triggers_of(const State& state, const Object& index);

// Stand-ins for the triggers that update the followed indexes: they have no other statements.
std::vector<Object> index_triggers(const Plan& plan);

}  // namespace rqlite::undo
