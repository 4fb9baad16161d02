#pragma once

#include <sqlite3.h>

#include <cstddef>
#include <optional>
#include <vector>

#include "storage/sqlite/amalgamation/additions.h"

namespace rqlite::sqlite {

// For observers of changed rows: SQLite's hooks report commits and rollbacks, but not what a failed
// statement or ROLLBACK TO undoes inside a transaction.
//
// Call it when `statement` has ended. `before` and `now` are the size of the observer's log before
// and after the statement; `savepoints` keeps its size at each open savepoint. Returns the size to
// go back to, if any.
inline std::optional<std::size_t> undone_to(sqlite3_stmt* statement, bool failed,
                                            std::size_t before, std::size_t now,
                                            std::vector<std::size_t>& savepoints) {
  constexpr int kRollbackTo = 3;
  sqlite3* const database = sqlite3_db_handle(statement);
  if (sqlite3_get_autocommit(database) != 0) {
    savepoints.clear();
    return std::nullopt;
  }
  if (failed) return rqlite_keeps_changes(statement) == 0 ? std::optional(before) : std::nullopt;
  const int action = rqlite_savepoint_action(statement);
  if (action == 0) return std::nullopt;
  // A savepoint takes those with it that were opened inside of it.
  savepoints.resize(static_cast<std::size_t>(rqlite_savepoints(database)), now);
  return action == kRollbackTo ? std::optional(savepoints.back()) : std::nullopt;
}

}  // namespace rqlite::sqlite
