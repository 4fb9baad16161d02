#include "storage/sqlite/change_counts.h"

#include <sqlite3.h>

#include "storage/sqlite/dropped_rows.h"
#include "storage/sqlite/step_effect.h"

namespace rqlite::sqlite {

void ChangeCounts::add_row(int operation, std::string_view table) {
  auto found = current_.find(table);
  if (found == current_.end()) found = current_.emplace(table, Rows()).first;
  Rows& rows = found->second;
  if (operation == SQLITE_INSERT) rows.inserted++;
  if (operation == SQLITE_UPDATE) rows.updated++;
  if (operation == SQLITE_DELETE) rows.deleted++;
}

void ChangeCounts::before_step(sqlite3_stmt* statement) {
  if (sqlite3_stmt_busy(statement) != 0) return;
  before_statement_ = current_;
  const DroppedRows dropped = rows_dropped_by(statement);
  if (dropped.count > 0) current_[dropped.table].deleted += dropped.count;
}

void ChangeCounts::after_step(sqlite3_stmt* statement, bool failed) {
  // SQLite reports no rollback for a statement that fails before it begins to write.
  if (failed && sqlite3_get_autocommit(sqlite3_db_handle(statement)) != 0) roll_back();
  if (const Tables* earlier =
          undone_to(statement, failed, before_statement_, current_, savepoints_)) {
    current_ = *earlier;
  }
}

}  // namespace rqlite::sqlite
