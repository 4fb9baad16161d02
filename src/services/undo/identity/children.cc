#include "services/undo/identity/children.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "services/undo/terms.h"

namespace rqlite::undo {
namespace {

// So many searches with a poor index take at most as long as so many scans.
constexpr std::int64_t kFewRows = 8;

// Whether it is cheaper to search the children of each row than to read all children once. The
// index must compare as the foreign key does.
bool has_index_for(const State::Child& child, const Change& change, const Key& key) {
  const Columns& columns = child.link->columns;
  for (std::size_t i = 0; i < columns.size(); i++) {
    const Column& parent_column = change.table.columns[key.columns[i]];
    if (child.table->columns[columns[i]].affinity != parent_column.affinity) return false;
  }
  const Key wanted{columns, key.collations};
  return std::ranges::any_of(child.table->indexes, [&](const Index& index) {
    return index.serves(wanted) ||
           (change.rows() <= kFewRows && index.searched_columns(wanted) > 0);
  });
}

}  // namespace

ChildrenJoin join_children(const Change& change, const State::Child& child, const Key& key) {
  const Terms parents = staged("n", key.columns);
  const Terms children = named("t", *child.table, child.link->columns);
  const std::string table = in_main(child.table->name);
  if (has_index_for(child, change, key)) {
    return {fmt::format("{} n CROSS JOIN {} t ON {}", change.new_rows, table,
                        lookup(children, parents, key))};
  }
  return {fmt::format("{} t CROSS JOIN {} n ON {}", table, change.new_rows,
                      lookup(parents, children, key)),
          index_of_staged_rows(change.new_rows, key)};
}

}  // namespace rqlite::undo
