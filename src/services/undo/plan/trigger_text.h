#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "services/undo/state.h"

namespace rqlite::undo {

// The parts of a trigger's definition. SQLite's grammar lets no name in them have a schema.
class TriggerText {
 public:
  // `trigger` must outlive it.
  explicit TriggerText(const Object& trigger);

  // "insert", "update" or "delete".
  [[nodiscard]] const std::string& event() const { return event_; }
  // The definition with only the statements that write to one of `tables`; empty if none does.
  [[nodiscard]] std::string only_for(const Names& tables) const;
  // Whether it has no condition, and gives the table only whole columns of its row.
  [[nodiscard]] bool only_copies_to(const std::string& table) const;

 private:
  std::string event_;
  bool is_after_ = false;
  std::string_view head_;  // up to BEGIN
  std::vector<std::string_view> statements_;
};

}  // namespace rqlite::undo
