#pragma once

#include <sqlite3.h>

#include <cstddef>
#include <vector>

// In src/storage/sqlite/amalgamation/sqlite.c.
extern "C" int rqlite_keeps_changes(sqlite3_stmt* statement);
extern "C" int rqlite_savepoint_action(sqlite3_stmt* statement);
extern "C" int rqlite_savepoints(sqlite3* database);

namespace rqlite::sqlite {

// For observers of changed rows: SQLite's hooks report commits and rollbacks, but not what a failed
// statement or ROLLBACK TO undoes inside a transaction.
//
// Call it when `statement` has ended. `before` and `now` are the observer's state before and after
// the statement; `savepoints` keeps its state at each open savepoint. Returns the state to go back
// to, or null.
template <typename State>
const State* undone_to(sqlite3_stmt* statement, bool failed, const State& before, const State& now,
                       std::vector<State>& savepoints) {
  constexpr int kRollbackTo = 3;
  sqlite3* const database = sqlite3_db_handle(statement);
  if (sqlite3_get_autocommit(database) != 0) {
    savepoints.clear();
    return nullptr;
  }
  if (failed) return rqlite_keeps_changes(statement) == 0 ? &before : nullptr;
  const int action = rqlite_savepoint_action(statement);
  if (action == 0) return nullptr;
  // A savepoint takes those with it that were opened inside of it.
  savepoints.resize(static_cast<std::size_t>(rqlite_savepoints(database)), now);
  return action == kRollbackTo ? &savepoints.back() : nullptr;
}

}  // namespace rqlite::sqlite
