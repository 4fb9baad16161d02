#include "services/undo/identity/notes.h"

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

void Notes::add_below(const Notes& keys, const std::string& edges) {
  plan_.states.now.execute(fmt::format(
      "CREATE TEMP TABLE IF NOT EXISTS {0} (above, below, PRIMARY KEY (above, below)) WITHOUT "
      "ROWID;"
      "INSERT OR IGNORE INTO {0} {1};"
      "INSERT OR IGNORE INTO {2} WITH RECURSIVE found (id, reason) AS (SELECT +id, detail FROM {3} "
      "UNION SELECT x.below, found.reason FROM found CROSS JOIN {0} x ON x.above = found.id) "
      "SELECT 0, id, reason FROM found WHERE typeof(id) = 'integer';"
      "DELETE FROM {0}",
      plan_.prefix + "edges", edges, table_, keys.table_));
}

}  // namespace rqlite::undo
