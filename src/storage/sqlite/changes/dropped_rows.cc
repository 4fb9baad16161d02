#include "storage/sqlite/changes/dropped_rows.h"

#include <sqlite3.h>

#include <cstring>
#include <optional>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "common/sql/table_statements.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::sqlite {
namespace {

std::optional<sql::TableName> dropped_table(sqlite3_stmt* statement) {
  const char* const start = sqlite3_sql(statement);
  // This runs for each changed row, so the beginning of a long text must usually be enough.
  constexpr std::size_t kHeadBytes = 256;
  sql::Scanner head(std::string_view(start, strnlen(start, kHeadBytes)));
  const std::string_view first = head.next();
  const bool is_whole = !first.empty() && head.place() < kHeadBytes;
  if (is_whole && first != ";" && !equal_ignoring_case(first, "drop")) return std::nullopt;
  // The text begins with any empty statements before it.
  const std::string_view text(start);
  sql::Scanner scanner(text);
  std::size_t begin = 0;
  while (scanner.next() == ";") begin = scanner.place();
  return sql::table_dropped_by(text.substr(begin));
}

// The first value of a query, as text; empty if there is none.
std::string first_value(sqlite3* database, const std::string& text) {
  sqlite3_stmt* query = nullptr;
  std::string value;
  if (sqlite3_prepare_v2(database, text.c_str(), -1, &query, nullptr) == SQLITE_OK &&
      sqlite3_step(query) == SQLITE_ROW) {
    if (const unsigned char* bytes = sqlite3_column_text(query, 0)) {
      value = reinterpret_cast<const char*>(bytes);
    }
  }
  sqlite3_finalize(query);
  return value;
}

bool is_temporary_table(sqlite3* database, const std::string& name) {
  return sqlite3_table_column_metadata(database, "temp", name.c_str(), nullptr, nullptr, nullptr,
                                       nullptr, nullptr, nullptr) == SQLITE_OK;
}

}  // namespace

DroppedRows rows_dropped_by(sqlite3_stmt* statement) {
  const std::optional<sql::TableName> table = dropped_table(statement);
  if (!table) return {};
  sqlite3* const database = sqlite3_db_handle(statement);
  const bool is_in_main =
      table->schema.empty() ? !is_temporary_table(database, table->name) : table->schema == "main";
  if (!is_in_main) return {};
  const std::string name =
      first_value(database,
                  "SELECT name FROM main.sqlite_schema WHERE type = 'table' AND rootpage <> 0 "
                  "AND name COLLATE NOCASE = " +
                      quoted_text(table->name));
  if (name.empty()) return {};
  const std::string count =
      first_value(database, "SELECT count(*) FROM main." + sql::quoted_name(name));
  return {name, to_number(count).value_or(0)};
}

bool drops_table(sqlite3_stmt* statement, std::string_view table) {
  const std::optional<sql::TableName> dropped = dropped_table(statement);
  return dropped && equal_ignoring_case(dropped->name, table);
}

}  // namespace rqlite::sqlite
