#include "services/undo/row_search.h"

#include <fmt/format.h>

#include <algorithm>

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

void RowSearch::prepare(State& state, const std::string& condition) {
  columns_ = table_->visible();
  search_.emplace(state,
                  fmt::format("SELECT {} FROM {} t WHERE {}", listed(named("t", *table_, columns_)),
                              in_main(table_->name), condition));
}

std::vector<sqlite::ValueView> RowSearch::values(const Columns& columns) const {
  std::vector<sqlite::ValueView> all;
  for (const std::size_t each : columns) all.push_back(value(each));
  return all;
}

bool RowSearch::has_key_of(const RowSearch& earlier) const {
  const std::optional<Columns> key = table_->find_key_of(*earlier.table_);
  return key && is_identical(values(*key), earlier.values(earlier.table_->key.columns));
}

bool RowSearch::has_row_of(const RowSearch& earlier) const {
  bool has_more_columns = false;
  bool is_compared = false;
  for (const std::size_t each : earlier.columns_) {
    if (std::ranges::count(earlier.table_->key.columns, each) > 0) continue;
    has_more_columns = true;
    const std::optional<std::size_t> own = table_->find(earlier.table_->columns[each].name);
    if (!own || *own < columns_.front()) continue;
    if (!is_identical(value(*own), earlier.value(each))) return false;
    is_compared = true;
  }
  return is_compared == has_more_columns && has_key_of(earlier);
}

}  // namespace rqlite::undo
