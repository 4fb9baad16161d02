#include "services/undo/row_search.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "common/sql/scanner.h"
#include "services/undo/terms.h"

namespace rqlite::undo {
namespace {

std::optional<Key> parent_key_in(State& state, const ForeignKey& link) {
  const Table* table = state.table(link.parent);
  return table != nullptr ? table->parent_key(link) : std::nullopt;
}

}  // namespace

RowSearch::RowSearch(State& state, const Table* table, const std::optional<Key>& key)
    : table_(table) {
  if (table == nullptr || !key) return;
  prepare(state, lookup(named("t", *table, key->columns), placeholders(key->columns.size()), *key));
}

RowSearch::RowSearch(State& state, const Table& table, const std::string& condition)
    : table_(&table) {
  prepare(state, condition);
}

RowSearch::RowSearch(State& state, const ForeignKey& link)
    : RowSearch(state, state.table(link.parent), parent_key_in(state, link)) {}

RowSearch::RowSearch(State& state, const ForeignKey& link, State& now, const std::string& prefix)
    : RowSearch(state, link) {
  constexpr int kScansMax = 8;
  if (!search_) return;
  Key key = *table_->parent_key(link);
  const auto serves = [&key](const Index& each) { return each.serves(key); };
  if (std::ranges::any_of(table_->indexes, serves)) return;
  const std::string name =
      fmt::format("{} {} {}", prefix, fmt::join(key.columns, " "), link.parent);
  Terms columns;
  for (const std::size_t each : columns_) {
    columns.push_back(fmt::format("c{} {}", each, table_->columns[each].affinity));
  }
  // Later, a new temporary table would abort the caller's running statements.
  now.execute(fmt::format("CREATE TEMP TABLE IF NOT EXISTS {} ({})", sql::quoted_name(name),
                          listed(columns)));
  now.execute(index_of_staged_rows(name, key));
  if (&state == &now) now.execute("DELETE FROM " + sql::quoted_name(name));
  copy_ = {&state, &now, sql::quoted_name(name), std::move(key), kScansMax};
}

bool RowSearch::find(Row values) {
  if (copy_ && copy_->scans_left-- == 0) search_in(*std::exchange(copy_, std::nullopt));
  return search_ && search_->run(values);
}

std::uint64_t RowSearch::hash_of_all(Row values) {
  std::uint64_t sum = 0;
  for (bool has_row = find(values); has_row; has_row = search_->next()) {
    sum += static_cast<std::uint64_t>(hash_of(search_->row()));
  }
  return sum;
}

void RowSearch::search_in(const Copy& copy) {
  State& now = *copy.to;
  const std::string& table = copy.name;
  if (now.number("SELECT 1 FROM " + table) == 0) {
    Cursor add = now.query(
        fmt::format("INSERT INTO {} VALUES ({})", table, listed(placeholders(columns_.size()))));
    Cursor rows = copy.from->query(fmt::format(
        "SELECT {} FROM {} t", listed(named("t", *table_, columns_)), in_main(table_->name)));
    while (rows.next()) add.run(rows.row());
  }
  const Columns& key = copy.key.columns;
  search_.emplace(now, fmt::format("SELECT * FROM {} t WHERE {}", table,
                                   lookup(staged("t", key), placeholders(key.size()), copy.key)));
}

void RowSearch::prepare(State& state, const std::string& condition) {
  columns_ = table_->visible();
  search_.emplace(state,
                  fmt::format("SELECT {} FROM {} t WHERE {}", listed(named("t", *table_, columns_)),
                              in_main(table_->name), condition));
}

std::optional<bool> RowSearch::has_value_of(const RowSearch& other, std::size_t column) const {
  const std::optional<std::size_t> own = table_->find(other.table_->columns[column].name);
  if (!own || *own < columns_.front()) return std::nullopt;
  return is_identical(value(*own), other.value(column));
}

bool RowSearch::has_key_of(const RowSearch& earlier) const {
  return std::ranges::all_of(earlier.table_->key.columns, [&](std::size_t each) {
    return has_value_of(earlier, each).value_or(false);
  });
}

bool RowSearch::has_row_of(const RowSearch& earlier) const {
  bool has_more_columns = false;
  bool is_compared = false;
  for (const std::size_t each : earlier.columns_) {
    if (std::ranges::count(earlier.table_->key.columns, each) > 0) continue;
    has_more_columns = true;
    const std::optional<bool> is_equal = has_value_of(earlier, each);
    if (is_equal && !*is_equal) return false;
    is_compared |= is_equal.has_value();
  }
  return is_compared == has_more_columns && has_key_of(earlier);
}

RowSearch search_child(State& state, const State::Child& child, bool is_keyless) {
  const Table* table = state.table(child.table->name);
  const ForeignKey* link =
      table != nullptr ? table->counterpart(*child.table, *child.link) : nullptr;
  if (link == nullptr || link->parent != child.link->parent ||
      parent_key_in(state, *link) != parent_key_in(state, *child.link) ||
      table->has_hidden_rowid != child.table->has_hidden_rowid ||
      !has_same_primary_key(*table, *child.table)) {
    return {state, nullptr, std::nullopt};
  }
  Terms tests;
  for (const std::string& each : named("t", *table, link->columns)) {
    tests.push_back(fmt::format("+{} = ? COLLATE binary", each));
  }
  Terms values;
  for (std::size_t i = 1; i <= table->key.columns.size(); i++) {
    values.push_back(fmt::format("?{}", link->columns.size() + i));
  }
  const std::string has_key = lookup(named("t", *table, table->key.columns), values, table->key);
  if (table->has_hidden_rowid) {
    tests.push_back(fmt::format(
        "{0} = iif({1}, (SELECT {0} FROM {2} t WHERE {3}), ?{4})", named("t", *table, {0}).front(),
        is_keyless || values.empty() ? "0" : not_null(values), in_main(table->name), has_key,
        link->columns.size() + values.size() + 1));
  } else {
    tests.push_back(has_key);
  }
  return {state, *table, conjunction(tests)};
}

}  // namespace rqlite::undo
