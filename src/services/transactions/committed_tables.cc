#include "services/transactions/committed_tables.h"

namespace rqlite::transactions {

sqlite::Error CommittedTables::read(sqlite::Connection& connection) {
  names_.clear();
  std::string_view sql = "SELECT name FROM main.sqlite_schema WHERE type = 'table'";
  sqlite::Error error;
  sqlite::Statement statement = connection.prepare(sql, false, error);
  while (error.ok() && statement.step(error) == sqlite::Statement::Step::kRow) {
    names_.emplace(statement.column(0).bytes);
  }
  return error;
}

sqlite::Error CommittedTables::forget_dropped(sqlite::Connection& connection) {
  if (names_.empty()) return {};
  CommittedTables now;
  sqlite::Error error = now.read(connection);
  if (error.ok()) std::erase_if(names_, [&now](const auto& name) { return !now.contains(name); });
  return error;
}

}  // namespace rqlite::transactions
