#include "storage/sqlite/files/schema_check.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "storage/sqlite/amalgamation/additions.h"

namespace rqlite::sqlite {
namespace {

enum Column { kTypeColumn, kNameColumn, kTableColumn, kRootPageColumn, kSqlColumn };

// Each name in lower case, and whether it is a trigger's, which may equal a table's.
using Names = std::set<std::pair<std::string, bool>>;

std::string_view text_of(sqlite3_stmt* row, Column column) {
  const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(row, column));
  if (text == nullptr) return {};
  return {text, static_cast<std::size_t>(sqlite3_column_bytes(row, column))};
}

// SQLite reads these columns as C strings, but DROP and VACUUM compare their values.
bool is_c_string(sqlite3_stmt* row, Column column) {
  return sqlite3_column_type(row, column) == SQLITE_TEXT &&
         text_of(row, column).find('\0') == std::string_view::npos;
}

bool is_reserved(std::string_view name) {
  return name.starts_with("sqlite_autoindex_") || name == "sqlite_schema" ||
         name == "sqlite_temp_schema" || name == "sqlite_temp_master";
}

// Null if nothing is wrong.
const char* fault_of(sqlite3_stmt* row, Names& earlier) {
  if (!is_c_string(row, kTypeColumn) || !is_c_string(row, kNameColumn) ||
      !is_c_string(row, kTableColumn)) {
    return "type, name or tbl_name is not a text";
  }
  if (sqlite3_column_type(row, kRootPageColumn) != SQLITE_INTEGER)
    return "rootpage is not an integer";
  const std::string_view type = text_of(row, kTypeColumn);
  if (type != to_lower(type)) return "type is not in lower case";
  std::string name = to_lower(text_of(row, kNameColumn));
  if (is_reserved(name) && !text_of(row, kSqlColumn).empty()) return "its name is reserved";
  return earlier.emplace(std::move(name), type == "trigger").second ? nullptr : "defined twice";
}

std::string message(std::string_view name, std::string_view fault) {
  return fmt::format("malformed database schema ({}) - {}", name.substr(0, name.find('\0')), fault);
}

}  // namespace

int find_edited_row(sqlite3* database, std::string& fault) {
  // The query calls no function, because an extension may have replaced it.
  sqlite3_stmt* row = nullptr;
  int code = sqlite3_prepare_v2(database, "SELECT * FROM main.sqlite_master", -1, &row, nullptr);
  const std::unique_ptr<sqlite3_stmt, decltype(&sqlite3_finalize)> rows(row, &sqlite3_finalize);
  if (code != SQLITE_OK) return code;
  Names names;
  while ((code = sqlite3_step(row)) == SQLITE_ROW) {
    if (const char* found = fault_of(row, names)) {
      fault = message(text_of(row, kNameColumn), found);
      return SQLITE_OK;
    }
  }
  if (code != SQLITE_DONE) return code;
  if (const char* table = rqlite_malformed_own_table(database)) {
    fault = message(table, "not as SQLite creates it");
  }
  return SQLITE_OK;
}

}  // namespace rqlite::sqlite
