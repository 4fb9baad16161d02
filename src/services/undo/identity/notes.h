#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "services/undo/plan/plan.h"

namespace rqlite::undo {

// Marks staged rows as conflicts, in a table like Plan::notes().
class Notes {
 public:
  // `plan` must outlive it.
  Notes(Plan& plan, std::string table) : plan_(plan), table_(std::move(table)) {}

  void add(const sqlite::ValueView& staged_id, const std::string& reason);
  // All rows of `alias` that the clause `from` selects.
  void add_all(std::string_view alias, const std::string& reason, const std::string& from);
  // For each conflict of `keys`, all staged rows that `edges` lead down to; see ancestors.h.
  void add_below(const Notes& keys, const std::string& edges);

  // Whether add() was never called.
  [[nodiscard]] bool is_unused() const { return !add_; }

 private:
  Plan& plan_;
  const std::string table_;
  std::optional<Cursor> add_;
};

}  // namespace rqlite::undo
