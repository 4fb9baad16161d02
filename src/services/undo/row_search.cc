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

bool RowSearch::has_row_of(const RowSearch& other) const {
  bool has_values = false;
  for (const std::size_t each : other.columns_) {
    if (std::ranges::count(other.table_->key.columns, each) > 0) continue;
    if (table_->find(other.table_->columns[each].name)) return agrees(other, columns_);
    has_values = true;
  }
  return !has_values && agrees(other, columns_);
}

bool RowSearch::has_key_of(const RowSearch& other) const {
  const Columns& key = other.table_->key.columns;
  if (const std::optional<Columns> here = table_->find(*other.table_, key)) {
    return agrees(other, *here);
  }
  // A rename keeps the position of each column.
  const auto has_moved = [&](std::size_t each) {
    return table_->find(other.table_->columns[each].name).value_or(each) != each;
  };
  if (table_->key.columns != key || std::ranges::any_of(other.columns_, has_moved)) {
    return has_row_of(other);
  }
  return std::ranges::all_of(
      key, [&](std::size_t each) { return is_identical(value(each), other.value(each)); });
}

bool RowSearch::agrees(const RowSearch& other, const Columns& columns) const {
  for (const std::size_t each : columns) {
    const std::optional<std::size_t> there = other.table_->find(table_->columns[each].name);
    if (!there || *there < other.columns_.front()) continue;
    if (!is_identical(value(each), other.value(*there))) return false;
  }
  return true;
}

}  // namespace rqlite::undo
