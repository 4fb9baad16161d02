#pragma once

#include <cstdint>
#include <functional>

#include "services/undo/change.h"
#include "services/undo/state.h"

namespace rqlite::undo {

// Compares the rows of a table before and after the write, in one pass over both, and stages those
// that differ. Needs `change` up to its `may_replace_rows`, and its `first_id`; sets the rest.
// With `may_replace_rows`, it also stages equal rows for whose id `is_replaced` holds.
void stage_difference(const States& states, Change& change,
                      const std::function<bool(std::int64_t id)>& is_replaced);

}  // namespace rqlite::undo
