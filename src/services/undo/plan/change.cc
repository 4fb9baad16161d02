#include "services/undo/plan/change.h"

#include <fmt/format.h>

#include <algorithm>

#include "services/undo/terms.h"

namespace rqlite::undo {

bool Change::is_in_key(const Columns& columns) const {
  return is_keyless || overlap(columns, table.key.columns);
}

bool Change::is_grouped(std::size_t column) const {
  return std::ranges::any_of(
      groups, [column](const Columns& each) { return std::ranges::count(each, column) > 0; });
}

Columns Change::values() const {
  Columns columns = table.visible();
  std::erase_if(columns, [this](std::size_t each) {
    return table.columns[each].is_generated && !is_grouped(each);
  });
  return columns;
}

Columns Change::stored() const {
  Columns columns;
  for (std::size_t i = 0; i < table.columns.size(); i++) {
    if (!table.columns[i].is_generated) columns.push_back(i);
  }
  return columns;
}

bool Change::reverts_any(const Columns& columns) const {
  return std::ranges::any_of(columns, [this](std::size_t each) { return reverted.contains(each); });
}

std::vector<StagingTable> Change::staging_tables() const {
  std::string definition = "(id INTEGER PRIMARY KEY";
  for (std::size_t i = 0; i < table.columns.size(); i++) {
    definition += fmt::format(", c{} {}", i, table.columns[i].affinity);
  }
  definition += ')';
  return {{old_rows, definition}, {new_rows, definition}};
}

std::string Change::has_id(std::string_view id) const {
  return fmt::format("{} BETWEEN {} AND {}", id, first_id, last_id);
}

std::string Change::finds_row() const {
  const Key by = key();
  return lookup(named("t", table, by.columns), staged("n", by.columns), by);
}

std::string Change::keeps(const Columns& columns) const {
  return identical(staged("o", columns), staged("n", columns), table, columns);
}

std::string Change::is_unchanged(const Columns& columns) const {
  return identical(named("t", table, columns), staged("n", columns), table, columns);
}

std::string Change::brings(const Columns& columns) const {
  if (reverts == 0 || may_replace_rows) return "1";
  return fmt::format("NOT EXISTS (SELECT 1 FROM {} n WHERE n.id = o.id AND {})", new_rows,
                     keeps(columns));
}

std::string Change::takes(const Columns& columns) const {
  if (reverts == 0 || may_replace_rows) return "1";
  return fmt::format("NOT EXISTS (SELECT 1 FROM {} o WHERE o.id = n.id AND {})", old_rows,
                     keeps(columns));
}

std::optional<std::string> Change::relies_on(const Columns& columns) const {
  if (reverts + removes == 0) return std::nullopt;
  if (is_in_key(columns)) return "1";
  return may_take(columns) ? std::optional(takes(columns)) : std::nullopt;
}

}  // namespace rqlite::undo
