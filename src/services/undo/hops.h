#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "services/undo/table.h"

namespace rqlite::undo {

// Finds the rows that the keys of a row fix (see Table::columns_fixed_by()). A hop leads to the
// nearest such row, and has the form of a foreign key. It may be one. Or its columns are a part of
// composite foreign keys, as a tenant is, and it leads to where they make up a whole one.
class Hops {
 public:
  // Returns null for a missing table.
  using TableOf = std::function<const Table*(std::string_view name)>;

  explicit Hops(TableOf table_of) : table_of_(std::move(table_of)) {}

  // From the row of `table` that is found by `key`. Nullopt: the search would take too long. They
  // last as long as this object.
  const std::optional<std::vector<ForeignKey>>& from(const Table& table, const Key& key);

 private:
  const TableOf table_of_;
  std::map<std::pair<const Table*, Columns>, std::optional<std::vector<ForeignKey>>> found_;
};

// Whether both lead to the same columns of the same table.
inline bool has_same_target(const ForeignKey& a, const ForeignKey& b) {
  return a.parent == b.parent && a.parent_columns == b.parent_columns;
}

}  // namespace rqlite::undo
