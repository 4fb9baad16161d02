#include "services/undo/notes.h"

#include <fmt/format.h>

#include <array>

namespace rqlite::undo {

void Notes::add(const sqlite::ValueView& staged_id, const std::string& reason) {
  if (!add_) {
    add_.emplace(plan_.states.now,
                 fmt::format("INSERT OR IGNORE INTO {} VALUES (0, ?, ?)", table_));
  }
  add_->run(std::array{staged_id, sqlite::ValueView::of_integer(plan_.reason(reason))});
}

void Notes::add_all(std::string_view alias, const std::string& reason, const std::string& from) {
  plan_.states.now.execute(fmt::format("INSERT OR IGNORE INTO {} SELECT 0, {}.id, {} FROM {}",
                                       table_, alias, plan_.reason(reason), from));
}

}  // namespace rqlite::undo
