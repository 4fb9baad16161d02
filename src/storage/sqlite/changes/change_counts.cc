#include "storage/sqlite/changes/change_counts.h"

#include <sqlite3.h>

#include <utility>

#include "common/base/text.h"
#include "storage/sqlite/changes/dropped_rows.h"
#include "storage/sqlite/changes/step_effect.h"

namespace rqlite::sqlite {

ChangeCounts::Tables ChangeCounts::tables() const {
  Tables changed;
  for (const auto& [name, table] : tables_) {
    if (table.rows != Rows()) changed.emplace(name, table.rows);
  }
  return changed;
}

bool ChangeCounts::sets(std::string_view table, std::string_view column) const {
  return assignments_.contains({to_lower(table), to_lower(column)});
}

void ChangeCounts::add_assignment(std::string_view table, std::string_view column) {
  assignments_.emplace(to_lower(table), to_lower(column));
}

ChangeCounts::Rows& ChangeCounts::rows_to_change(std::string_view table) {
  auto found = tables_.find(table);
  if (found == tables_.end()) found = tables_.emplace(table, Counted()).first;
  Counted& counted = found->second;
  counted.lacked_foreign_keys |= !has_foreign_keys_;
  if (std::exchange(counted.saved_in, period_) != period_)
    undo_.push_back({&counted, counted.rows});
  return counted.rows;
}

void ChangeCounts::commit() {
  undo_.clear();
  period_++;
}

void ChangeCounts::undo_to(std::size_t size) {
  for (; undo_.size() > size; undo_.pop_back()) undo_.back().table->rows = undo_.back().before;
  period_++;
}

void ChangeCounts::add_row(int operation, std::string_view table) {
  Rows& rows = rows_to_change(table);
  if (operation == SQLITE_INSERT) rows.inserted++;
  if (operation == SQLITE_UPDATE) rows.updated++;
  if (operation == SQLITE_DELETE) rows.deleted++;
}

void ChangeCounts::before_step(sqlite3_stmt* statement) {
  if (sqlite3_stmt_busy(statement) != 0) return;
  before_statement_ = undo_.size();
  period_++;
  int is_on = 0;
  sqlite3_db_config(sqlite3_db_handle(statement), SQLITE_DBCONFIG_ENABLE_FKEY, -1, &is_on);
  has_foreign_keys_ = is_on != 0;
  const DroppedRows dropped = rows_dropped_by(statement);
  if (dropped.count > 0) rows_to_change(dropped.table).deleted += dropped.count;
}

void ChangeCounts::after_step(sqlite3_stmt* statement, bool failed) {
  // SQLite reports no rollback for a statement that fails before it begins to write.
  if (failed && sqlite3_get_autocommit(sqlite3_db_handle(statement)) != 0) roll_back();
  const std::size_t now = undo_.size();
  if (const auto size = undone_to(statement, failed, before_statement_, now, savepoints_))
    undo_to(*size);
}

}  // namespace rqlite::sqlite
