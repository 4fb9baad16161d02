#include "services/undo/identity/id_columns.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "common/base/text.h"

namespace rqlite::undo {
namespace {

// Follows the present foreign keys of a column to the tables whose ids it holds.
class Origins {
 public:
  explicit Origins(State& now) : now_(now) {}

  void add_of(const ForeignKey& link, std::size_t position) {
    const Table* parent = now_.table(link.parent);
    const std::optional<Key> key = parent != nullptr ? parent->parent_key(link) : std::nullopt;
    if (key) add_of(*parent, key->columns[position]);
  }

  void add_of(const Table& table, std::size_t column) {
    if (!seen_.emplace(&table, column).second) return;
    if (has_ids(now_, table.name) && column == table.key.columns.front()) {
      tables.push_back(to_lower(table.name));
    }
    for (const ForeignKey& link : table.foreign_keys) {
      for (std::size_t i = 0; i < link.columns.size(); i++) {
        if (link.columns[i] == column) add_of(link, i);
      }
    }
  }

  std::vector<std::string> tables;

 private:
  State& now_;
  std::set<std::pair<const Table*, std::size_t>> seen_;
};

}  // namespace

bool has_ids(State& state, std::string_view table) {
  const Table* found = state.table(table);
  return found != nullptr && found->kind == Table::Kind::kOrdinary && found->key_is_rowid;
}

std::vector<IdColumn> id_columns_of(const States& states, const Table& table) {
  std::vector<IdColumn> all;
  if (table.key_is_rowid && has_ids(states.now, table.name) && has_ids(states.after, table.name)) {
    all.push_back({table.key.columns.front(), nullptr, to_lower(table.name)});
  }
  for (const ForeignKey& link : table.foreign_keys) {
    for (std::size_t i = 0; i < link.columns.size(); i++) {
      Origins origins(states.now);
      origins.add_of(link, i);
      for (const std::string& name : origins.tables) all.push_back({link.columns[i], &link, name});
    }
  }
  return all;
}

std::vector<IdColumn> ids_in_parent_key(const States& states, const ForeignKey& link) {
  std::vector<IdColumn> all;
  const Table* parent = states.now.table(link.parent);
  const std::optional<Key> key = parent != nullptr ? parent->parent_key(link) : std::nullopt;
  if (!key) return all;
  const Table* old_parent = states.before.table(link.parent);
  for (const std::size_t column : parent->columns_fixed_by(*key)) {
    if (std::ranges::count(key->columns, column) > 0) continue;
    if (old_parent != nullptr && parent->has_added(column, *old_parent)) continue;
    Origins origins(states.now);
    origins.add_of(*parent, column);
    for (const std::string& name : origins.tables) all.push_back({column, &link, name});
  }
  return all;
}

}  // namespace rqlite::undo
