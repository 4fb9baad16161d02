#pragma once

#include <functional>
#include <string>

#include "services/undo/plan/change.h"
#include "services/undo/state.h"

namespace rqlite::undo {

struct WrittenTables {
  Names all = {};         // that the write can have changed
  Names unreversed = {};  // the full-text indexes that their triggers do not bring back
  Names refilled = {};    // in which it may have given the id of one row to another
  // For these: whether it has done that with this id.
  std::function<bool(const std::string& table, const sqlite::ValueView& id)> has_given = {};
  Names by_others = {};  // that have changes of users whom the undo spares
  // If set, is asked before a row that differs gets the next id of the change.
  std::function<bool(Change&, Row old_row, Row new_row)> selects = {};
};

// Compares the rows of a table before and after the write, in one pass over both, and stages those
// that differ. A row with such an id in its key differs even if its values are equal. Needs
// `change` up to its `needs_whole_rows`, and its `first_id`; sets the rest.
void stage_difference(const States& states, Change& change, const WrittenTables& written);

}  // namespace rqlite::undo
