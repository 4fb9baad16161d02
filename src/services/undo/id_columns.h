#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "services/undo/change.h"
#include "services/undo/state.h"

namespace rqlite::undo {

// Whether the table exists, and history records the ids that its rows take.
bool has_ids(State& state, std::string_view table);
// The same after the write, and now.
inline bool keeps_ids(const States& states, std::string_view table) {
  return has_ids(states.after, table) && has_ids(states.now, table);
}

// A column that holds ids: an INTEGER PRIMARY KEY, or one that refers to such a key through any
// number of foreign keys. Any other key is the application's choice, and means the same row.
struct IdColumn {
  std::size_t column;
  const ForeignKey* link;  // the first on the way to that key; null: it is the key itself
  // The table with that key in each state, in lower case. A rename makes them differ. Only the
  // first one may lack ids.
  std::string before;
  std::string after;
  std::string now;

  [[nodiscard]] bool is_direct() const { return link != nullptr && link->parent == now; }
};

// Those of the change's table. They point into `change`.
std::vector<IdColumn> id_columns_of(const States& states, const Change& change);

// The columns of a table's present primary key that hold ids, each with the table of these.
std::vector<std::pair<std::size_t, std::string>> ids_in_key_of(const States& states,
                                                               const std::string& table);

// Whether the undo finds the rows of `change` by this column, among others.
bool is_in_key(const Change& change, const IdColumn& id);

}  // namespace rqlite::undo
