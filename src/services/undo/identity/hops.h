#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "services/undo/table.h"

namespace rqlite::undo {

// Where the columns that a row's keys fix lead to; see Table::columns_fixed_by(). They pass through
// composite foreign keys of which they are only a part, as a tenant does. A hop is the way to the
// nearest row that they name, and has the form of a foreign key.
struct Reach {
  // To where the columns make up a whole foreign key.
  std::vector<ForeignKey> hops = {};
  // To Table::own_keys() on the way. These depend on indexes, which change no meaning.
  std::vector<ForeignKey> hops_to_origins = {};

  // One column in one foreign key on the way.
  struct Stop {
    std::size_t source;  // the column of the row
    const ForeignKey* link;
    std::string column;  // of the parent, in lower case
  };
  std::vector<Stop> stops = {};
  bool is_complete = true;  // false: the search would take too long
};

// Finds and remembers the reach of keys in one schema.
class Hops {
 public:
  // Returns null for a missing table.
  using TableOf = std::function<const Table*(std::string_view name)>;

  explicit Hops(TableOf table_of) : table_of_(std::move(table_of)) {}

  [[nodiscard]] const Table* table(std::string_view name) const { return table_of_(name); }
  // Of the parents of `link`; empty if their table or key is missing. It lasts as long as this
  // object.
  const Reach& above(const ForeignKey& link);

 private:
  const TableOf table_of_;
  std::map<std::pair<const Table*, Columns>, Reach> found_;
};

// Whether both lead to the same columns of the same table. Only for hops, which name all of them.
inline bool has_same_target(const ForeignKey& a, const ForeignKey& b) {
  return a.parent == b.parent && a.parent_columns == b.parent_columns;
}

}  // namespace rqlite::undo
