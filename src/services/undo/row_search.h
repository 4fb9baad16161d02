#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "services/undo/state.h"

namespace rqlite::undo {

// Finds rows of one table in one state, to compare them with those of another state.
class RowSearch {
 public:
  // Without a table or a key, it finds nothing. The state must outlive it.
  RowSearch(State& state, const Table* table, const std::optional<Key>& key);
  // Finds the row `t` for which `condition` holds.
  RowSearch(State& state, const Table& table, const std::string& condition);
  // Finds the parents for a foreign key.
  RowSearch(State& state, const ForeignKey& link);

  // The same for many searches. If no index serves them, it soon copies the table into an indexed
  // temporary table of `now`. Searches in a past state share that copy if they have the same
  // `prefix`.
  RowSearch(State& state, const ForeignKey& link, State& now, const std::string& prefix);

  bool find(Row values);
  // Call find() again before reading a row.
  bool finds_several(Row values) { return find(values) && search_->next(); }
  std::uint64_t hash_of_all(Row values);  // in any order
  // Of the row that it has found. Precondition: the column is no hidden rowid.
  [[nodiscard]] const sqlite::ValueView& value(std::size_t column) const {
    return search_->row()[column - columns_.front()];
  }

  // These compare the rows that both have found. Whether it has the primary key of `earlier`:
  [[nodiscard]] bool has_key_of(const RowSearch& earlier) const;
  // And its values in all columns that both have. If `earlier` has more columns than its key, one
  // must be among them.
  [[nodiscard]] bool has_row_of(const RowSearch& earlier) const;
  // And that shows the same row even if its id may have been given out again.
  [[nodiscard]] bool proves_row_of(const RowSearch& earlier) const {
    return !earlier.table_->has_only_ids() && has_row_of(earlier);
  }
  // Compares a column of `other` with the one of the same name; nullopt if there is none.
  [[nodiscard]] std::optional<bool> has_value_of(const RowSearch& other, std::size_t column) const;

 private:
  struct Copy {
    State* from;
    State* to;
    std::string name;  // in quotes
    Key key;
    int scans_left;
  };

  void prepare(State& state, const std::string& condition);
  void search_in(const Copy& copy);

  const Table* table_;
  Columns columns_;
  std::optional<Cursor> search_;
  std::optional<Copy> copy_;  // that it has yet to make
};

// Finds a child by its values for the foreign key, followed by those for Table::locator(). Finds
// nothing unless the table has the same foreign key and the same primary key in this state.
// `is_keyless`: as in Change.
RowSearch search_child(State& state, const State::Child& child, bool is_keyless = false);

}  // namespace rqlite::undo
