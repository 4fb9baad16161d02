#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "services/undo/change.h"
#include "services/undo/state.h"

namespace rqlite::undo {

// Whether the table exists, and history records the ids that its rows take.
bool has_ids(State& state, std::string_view table);
// The table of `state` in which to look up an id of `present`: it has ids, or its key is the column
// that a rebuild has made the id since. Null if it is neither.
const Table* table_for_ids(State& state, std::string_view table, const Table& present);

// A column that holds ids: an INTEGER PRIMARY KEY, or one that refers to such a key through any
// number of foreign keys. Any other key is the application's choice, and means the same row.
struct IdColumn {
  std::size_t column;
  const ForeignKey* link;  // the first on the way to that key; null: it is the key itself
  // The table with that key in each state, in lower case. A rename makes them differ. Only the
  // last one is sure to have ids.
  std::string before;
  std::string after;
  std::string now;

  [[nodiscard]] bool is_direct() const { return link != nullptr && link->parent == now; }
};

// Those of the change's table. They point into `change`.
std::vector<IdColumn> id_columns_of(const States& states, const Change& change);

// A foreign key to a UNIQUE column does not hold the ids that identify its parent. These are the
// columns of the present parent's primary key that do.
std::vector<IdColumn> ids_in_parent_key(const States& states, const Change& change,
                                        const ForeignKey& link);

// Whether the undo finds the rows of `change` by this column, among others.
bool is_in_key(const Change& change, const IdColumn& id);

}  // namespace rqlite::undo
