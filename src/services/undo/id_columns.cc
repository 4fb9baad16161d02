#include "services/undo/id_columns.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "common/base/text.h"

namespace rqlite::undo {
namespace {

// Finds the tables of one state whose ids a column holds.
class Origins {
 public:
  explicit Origins(State& state) : state_(state) {}

  void add_of(const ForeignKey& link, std::size_t position) {
    const Table* parent = state_.table(link.parent);
    const std::optional<Key> key = parent != nullptr ? parent->parent_key(link) : std::nullopt;
    if (!key) return;
    const std::size_t column = key->columns[position];
    if (has_ids(state_, link.parent) && column == parent->key.columns.front()) {
      names.insert(link.parent);
    } else {
      add_of(*parent, column);
    }
  }

  void add_of(const Table& table, std::size_t column) {
    if (!seen_.emplace(&table, column).second) return;
    for (const ForeignKey& link : table.foreign_keys) {
      for (std::size_t i = 0; i < link.columns.size(); i++) {
        if (link.columns[i] == column) add_of(link, i);
      }
    }
  }

  Names names;

 private:
  State& state_;
  std::set<std::pair<const Table*, std::size_t>> seen_;
};

// The name that the origin `name` of a column had in the past.
std::string name_in(State& past, const std::string& table_name, const std::string& column,
                    const std::string& name) {
  const Table* table = past.table(table_name);
  const std::optional<std::size_t> there = table != nullptr ? table->find(column) : std::nullopt;
  Origins origins(past);
  if (there) origins.add_of(*table, *there);
  return origins.names.empty() || origins.names.contains(name) ? name : *origins.names.begin();
}

bool has_past(const States& states, const IdColumn& id) {
  return table_for_ids(states.after, id.after, *states.now.table(id.now)) != nullptr;
}

std::string parent_in(State& past, const Change& change, const ForeignKey& link) {
  const ForeignKey* found = past.counterpart(change.table, link);
  return found != nullptr ? found->parent : link.parent;
}

}  // namespace

bool has_ids(State& state, std::string_view table) {
  const Table* found = state.table(table);
  return found != nullptr && found->kind == Table::Kind::kOrdinary && found->key_is_rowid;
}

const Table* table_for_ids(State& state, std::string_view table, const Table& present) {
  const Table* found = state.table(table);
  if (found == nullptr || has_ids(state, table)) return found;
  return found->find(present, present.key.columns) == found->key.columns ? found : nullptr;
}

std::vector<IdColumn> id_columns_of(const States& states, const Change& change) {
  std::vector<IdColumn> all;
  if (change.kind == Change::Kind::kCopy) return all;
  if (const std::string own = to_lower(change.source);
      change.table.key_is_rowid && has_ids(states.now, own)) {
    all.push_back({change.table.key.columns.front(), nullptr, own, own, own});
  }
  for (const ForeignKey& link : change.table.foreign_keys) {
    for (std::size_t i = 0; i < link.columns.size(); i++) {
      const std::size_t column = link.columns[i];
      Origins origins(states.now);
      origins.add_of(link, i);
      for (const std::string& now : origins.names) {
        const std::string& name = change.table.columns[column].name;
        const std::string after = name_in(states.after, change.source, name, now);
        all.push_back(
            {column, &link, name_in(states.before, change.source, name, after), after, now});
      }
    }
  }
  std::erase_if(all, [&states](const IdColumn& id) { return !has_past(states, id); });
  return all;
}

std::vector<IdColumn> ids_in_parent_key(const States& states, const Change& change,
                                        const ForeignKey& link) {
  std::vector<IdColumn> all;
  const Table* parent = states.now.table(link.parent);
  const std::optional<Key> key = parent != nullptr ? parent->parent_key(link) : std::nullopt;
  if (!key) return all;
  const std::string was = parent_in(states.before, change, link);
  const std::string then = parent_in(states.after, change, link);
  for (const std::size_t column : parent->key.columns) {
    if (std::ranges::count(key->columns, column) > 0) continue;
    if (has_ids(states.now, link.parent)) all.push_back({column, &link, was, then, link.parent});
    const std::string& name = parent->columns[column].name;
    Origins origins(states.now);
    origins.add_of(*parent, column);
    for (const std::string& now : origins.names) {
      const std::string after = name_in(states.after, then, name, now);
      all.push_back({column, &link, name_in(states.before, was, name, after), after, now});
    }
  }
  std::erase_if(all, [&states](const IdColumn& id) { return !has_past(states, id); });
  return all;
}

bool is_in_key(const Change& change, const IdColumn& id) {
  if (id.link == nullptr || change.is_keyless) return true;
  return !change.table.key_is_rowid && std::ranges::count(change.table.key.columns, id.column) > 0;
}

}  // namespace rqlite::undo
