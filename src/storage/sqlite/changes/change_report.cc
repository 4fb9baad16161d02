#include "storage/sqlite/changes/change_report.h"

#include <map>
#include <string_view>

#include "common/base/text.h"
#include "storage/sqlite/connection.h"

namespace rqlite::sqlite {
namespace {

// One row for each column of a foreign key: child table and column, parent table and column.
constexpr std::string_view kForeignKeyColumns =
    R"(SELECT s.name, k."from", k."table", coalesce(k."to", )"
    R"((SELECT name FROM pragma_table_info(k."table") WHERE pk = k.seq + 1), '') )"
    "FROM main.sqlite_schema s, pragma_foreign_key_list(s.name, 'main') k "
    "WHERE s.type = 'table' AND instr(lower(s.sql), 'references')";

}  // namespace

Error report_changes(Connection& connection, const ChangeCounts& counts, ChangeReport& report) {
  report.tables = counts.tables();
  std::map<std::string, ChangeCounts::Rows> unenforced;  // by the name in lower case
  for (const auto& [name, rows] : report.tables) {
    if (counts.lacked_foreign_keys(name)) unenforced.emplace(to_lower(name), rows);
  }
  if (unenforced.empty()) return {};
  const auto updates = [&](const std::string& table, std::string_view column) {
    return unenforced[to_lower(table)].updated > 0 && counts.sets(table, column);
  };
  return connection.for_each_row(kForeignKeyColumns, [&](const Statement& row) {
    const std::string child(row.column(0).bytes);
    const std::string parent(row.column(2).bytes);
    if (unenforced[to_lower(parent)].deleted > 0 || updates(parent, row.column(3).bytes) ||
        updates(parent, "rowid")) {
      report.orphaned.emplace(parent, child);
    }
    if (unenforced[to_lower(child)].inserted > 0 || updates(child, row.column(1).bytes)) {
      report.unchecked.emplace(parent, child);
    }
  });
}

}  // namespace rqlite::sqlite
