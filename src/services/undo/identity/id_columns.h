#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "services/undo/state.h"

namespace rqlite::undo {

// Whether the table exists, and history records the ids that its rows take.
bool has_ids(State& state, std::string_view table);

// A column that holds ids: an INTEGER PRIMARY KEY, or one that refers to such a key through any
// number of foreign keys. Any other key is the application's choice, and means the same row.
// This goes by the present schema; migrated_keys.h covers a past one that differs.
struct IdColumn {
  std::size_t column;
  const ForeignKey* link;  // the first on the way to that key; null: it is the key itself
  std::string table;       // with that key, in lower case

  [[nodiscard]] bool is_direct() const { return link != nullptr && link->parent == table; }
};

// They point into `table`.
std::vector<IdColumn> id_columns_of(const States& states, const Table& table);

// A foreign key to a UNIQUE column does not hold the ids that identify its parent. These are the
// columns of the present parent that do: see Table::columns_fixed_by().
std::vector<IdColumn> ids_in_parent_key(const States& states, const ForeignKey& link);

}  // namespace rqlite::undo
