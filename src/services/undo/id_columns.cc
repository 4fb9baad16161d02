#include "services/undo/id_columns.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "common/base/text.h"

namespace rqlite::undo {
namespace {

// Follows the foreign keys of a column in one state.
class Origins {
 public:
  explicit Origins(State& state) : state_(state) {}

  void add_of(const ForeignKey& link, std::size_t position) {
    const Table* parent = state_.table(link.parent);
    const std::optional<Key> key = parent != nullptr ? parent->parent_key(link) : std::nullopt;
    if (!key) return;
    const std::size_t column = key->columns[position];
    if (has_ids(state_, link.parent) && column == parent->key.columns.front()) {
      ids.push_back({link.parent, column});
    } else {
      others.push_back({link.parent, column});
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

  // The columns on the way: those that are an INTEGER PRIMARY KEY, where it ends, and the others.
  std::vector<IdOrigin> ids;
  std::vector<IdOrigin> others;

 private:
  State& state_;
  std::set<std::pair<const Table*, std::size_t>> seen_;
};

// The ids of the present table `now` in the table `name` of the past, without a foreign key to
// follow.
IdOrigin own_origin(const States& states, State& past, const std::string& name,
                    const IdOrigin& now) {
  const Table* table = past.table(name);
  if (table == nullptr) return {name, std::nullopt};
  if (has_ids(past, name)) return {name, table->key.columns.front()};
  // A column with the id's name counts only if it has identified a row.
  const auto column = table->find(states.now.table(now.table)->columns[*now.column].name);
  const auto identifies = [&column](const Index& each) {
    return each.is_unique && each.is_plain && each.key.columns == Columns{*column};
  };
  return {name, column && std::ranges::any_of(table->indexes, identifies) ? column : std::nullopt};
}

// What a column referred to in the past, given that it refers to `now` in the present.
IdOrigin past_origin(const States& states, State& past, const std::string& table_name,
                     const std::string& column, const IdOrigin& now) {
  const Table* table = past.table(table_name);
  const std::optional<std::size_t> there = table != nullptr ? table->find(column) : std::nullopt;
  Origins origins(past);
  if (there) origins.add_of(*table, *there);
  for (const std::vector<IdOrigin>* all : {&origins.ids, &origins.others}) {
    const auto same = std::ranges::find(*all, now.table, &IdOrigin::table);
    if (same != all->end()) return *same;
  }
  if (!origins.ids.empty()) return origins.ids.front();
  return origins.others.empty() ? own_origin(states, past, now.table, now) : origins.others.back();
}

std::string parent_in(State& past, const Change& change, const ForeignKey& link) {
  const ForeignKey* found = past.counterpart(change.table, link);
  return found != nullptr ? found->parent : link.parent;
}

// Such an id cannot have meant another row.
bool is_new(const IdColumn& id) { return !id.after.column; }

}  // namespace

bool has_ids(State& state, std::string_view table) {
  const Table* found = state.table(table);
  return found != nullptr && found->kind == Table::Kind::kOrdinary && found->key_is_rowid;
}

std::vector<IdColumn> id_columns_of(const States& states, const Change& change) {
  std::vector<IdColumn> all;
  if (change.kind == Change::Kind::kCopy) return all;
  if (const std::string own = to_lower(change.source);
      change.table.key_is_rowid && has_ids(states.now, own)) {
    const IdOrigin now{own, states.now.table(own)->key.columns.front()};
    all.push_back({change.table.key.columns.front(), nullptr,
                   own_origin(states, states.before, own, now),
                   own_origin(states, states.after, own, now), now});
  }
  for (const ForeignKey& link : change.table.foreign_keys) {
    for (std::size_t i = 0; i < link.columns.size(); i++) {
      const std::string& name = change.table.columns[link.columns[i]].name;
      Origins origins(states.now);
      origins.add_of(link, i);
      for (const IdOrigin& now : origins.ids) {
        all.push_back({link.columns[i], &link,
                       past_origin(states, states.before, change.source, name, now),
                       past_origin(states, states.after, change.source, name, now), now});
      }
    }
  }
  std::erase_if(all, is_new);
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
    if (const IdOrigin now{link.parent, column}; has_ids(states.now, link.parent)) {
      all.push_back({column, &link, own_origin(states, states.before, was, now),
                     own_origin(states, states.after, then, now), now});
    }
    const std::string& name = parent->columns[column].name;
    Origins origins(states.now);
    origins.add_of(*parent, column);
    for (const IdOrigin& now : origins.ids) {
      all.push_back({column, &link, past_origin(states, states.before, was, name, now),
                     past_origin(states, states.after, then, name, now), now});
    }
  }
  std::erase_if(all, is_new);
  return all;
}

bool is_in_key(const Change& change, const IdColumn& id) {
  if (id.link == nullptr || change.is_keyless) return true;
  return !change.table.key_is_rowid && std::ranges::count(change.table.key.columns, id.column) > 0;
}

}  // namespace rqlite::undo
