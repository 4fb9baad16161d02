#pragma once

#include <functional>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "services/undo/table.h"

namespace rqlite::undo {

// Finds the rows that the keys of a row fix (see Table::columns_fixed_by()), in one schema. A hop
// leads to the nearest such row, and has the form of a foreign key. It may be one. Or its columns
// are a part of composite foreign keys, as a tenant is, and it leads to the first table in which
// they name a row.
class Hops {
 public:
  // Returns null for a missing table.
  using TableOf = std::function<const Table*(std::string_view name)>;

  explicit Hops(TableOf table_of) : table_of_(std::move(table_of)) {}

  [[nodiscard]] const Table* table(std::string_view name) const { return table_of_(name); }
  // From the parents of `link`; none if their table or key is missing. They last as long as it
  // does.
  const std::vector<ForeignKey>& above(const ForeignKey& link);

 private:
  const TableOf table_of_;
  std::map<std::pair<const Table*, Columns>, std::vector<ForeignKey>> found_;
};

// Whether both lead to the same columns of the same table.
inline bool has_same_target(const ForeignKey& a, const ForeignKey& b) {
  return a.parent == b.parent && a.parent_columns == b.parent_columns;
}

}  // namespace rqlite::undo
