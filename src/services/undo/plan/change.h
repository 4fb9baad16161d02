#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/undo/commit/staging.h"
#include "services/undo/table.h"

namespace rqlite::undo {

// What an undo does with the rows of one table. Two staging tables have the rows before the write
// and after it, in the columns id, c0, c1 and so on. An id is unique in the whole undo:
//
//   in old_rows   in new_rows   the undo
//   yes           no            restores the row
//   yes           yes           reverts the columns that differ
//   no            yes           removes it
//
// A reverted row has NULL on both sides in an unchanged column that no rule needs.
struct Change {
  enum class Kind : std::uint8_t {
    kRows,  // the table stays
    kFill,  // the undo creates it; to replace a table is to drop and to create it
    kDrop,  // the undo drops it
    kCopy,  // the undo creates it, with the rows of `source`
  };

  Kind kind = Kind::kRows;
  Table table;
  std::string source;                // its name in the past
  std::set<std::size_t> added = {};  // later columns, which are staged as their defaults
  std::string old_rows = {};
  std::string new_rows = {};
  // A revert conflicts with a later change of any column.
  bool needs_whole_rows = false;

  // The write may have deleted a row and given its id to another one, which looks like an update.
  // So each revert must also satisfy the rules for removing and for restoring a row.
  bool may_replace_rows = false;
  // For kFill: the table gets its present rows, and `reverted` are the columns that these lack.
  bool keeps_rows = false;

  // It has no primary key, or NULLs in it. A row is then its rowid with all its values.
  bool is_keyless = false;
  bool is_realigned = false;  // see realign.h
  // Only all its values show that a row is the same one. Implies `needs_whole_rows`.
  bool compares_whole_rows = false;
  // The columns of each key, unique index and foreign key. They are reverted together or not at
  // all.
  std::set<Columns> groups = {};
  std::set<std::size_t> reverted = {};  // the columns that differ in any reverted row
  // Those in which a later value can stay while the rest of the row is reverted.
  std::set<std::size_t> separable = {};

  std::int64_t first_id = 0;
  std::int64_t last_id = 0;
  std::int64_t restores = 0;
  std::int64_t reverts = 0;
  std::int64_t removes = 0;

  [[nodiscard]] std::int64_t rows() const { return restores + reverts + removes; }
  [[nodiscard]] Key key() const { return is_keyless ? Key::binary(0) : table.identity(); }
  [[nodiscard]] bool may_need_realigning() const {
    return is_keyless && !is_realigned && reverts + removes > 0;
  }
  // Whether the undo finds rows by one of these columns.
  [[nodiscard]] bool is_in_key(const Columns& columns) const;
  [[nodiscard]] bool is_grouped(std::size_t column) const;
  // The staged values of a row: no hidden rowid, and a generated column only if it is grouped.
  [[nodiscard]] Columns values() const;
  // Those that an INSERT sets.
  [[nodiscard]] Columns stored() const;
  [[nodiscard]] bool reverts_any(const Columns& columns) const;
  // Whether brings() or takes() can hold for any row.
  [[nodiscard]] bool may_bring(const Columns& columns) const {
    return restores > 0 || (may_replace_rows && reverts > 0) || reverts_any(columns);
  }
  [[nodiscard]] bool may_take(const Columns& columns) const {
    return removes > 0 || (may_replace_rows && reverts > 0) || reverts_any(columns);
  }
  [[nodiscard]] std::vector<StagingTable> staging_tables() const;

  // SQL conditions; terms.h explains the aliases.
  [[nodiscard]] std::string has_id(std::string_view id) const;
  // Finds `t` for `n`.
  [[nodiscard]] std::string finds_row() const;
  // `o` and `n` are identical in these columns.
  [[nodiscard]] std::string keeps(const Columns& columns) const;
  // `t` and `n` are.
  [[nodiscard]] std::string is_unchanged(const Columns& columns) const;
  // The undo gives `o` its values in these columns, or takes those of `n` away.
  [[nodiscard]] std::string brings(const Columns& columns) const;
  [[nodiscard]] std::string takes(const Columns& columns) const;
  // The undo finds the row `n` by one of these columns, or takes their values. nullopt: for no row.
  [[nodiscard]] std::optional<std::string> relies_on(const Columns& columns) const;
};

}  // namespace rqlite::undo
