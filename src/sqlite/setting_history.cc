#include "sqlite/setting_history.h"

#include <sqlite3.h>

#include <utility>

#include "base/text.h"
#include "sql/scanner.h"
#include "sqlite/sql_writer.h"

namespace rqlite::sqlite {
namespace {

bool is_named(const std::string& pragma, std::string_view name) {
  return to_lower(pragma).ends_with(sql::quoted_name(name));
}

// Empty if the PRAGMA has no value, as those that SQLite does not know.
std::optional<std::string> value_of(sqlite3* database, const std::string& pragma) {
  // The only setting that its PRAGMA does not report.
  const bool is_like = is_named(pragma, "case_sensitive_like");
  sqlite3_stmt* statement = nullptr;
  int code = sqlite3_prepare_v2(database, is_like ? "SELECT 'a' NOT LIKE 'A'" : pragma.c_str(), -1,
                                &statement, nullptr);
  if (code == SQLITE_OK) code = sqlite3_step(statement);
  const unsigned char* text = code == SQLITE_ROW ? sqlite3_column_text(statement, 0) : nullptr;
  std::string value = text == nullptr ? "" : reinterpret_cast<const char*>(text);
  sqlite3_finalize(statement);
  if (code != SQLITE_ROW && code != SQLITE_DONE) return std::nullopt;
  // This PRAGMA would take its own answer for ON.
  return is_named(pragma, "secure_delete") && value == "2" ? "fast" : value;
}

}  // namespace

void SettingHistory::note(sqlite3* database, std::uint64_t change, const char* schema,
                          std::string_view name) {
  std::string pragma = "PRAGMA ";
  if (schema != nullptr) pragma += sql::quoted_name(schema) + ".";
  pragma += sql::quoted_name(name);
  std::optional<std::string> value = value_of(database, pragma);
  earlier_.push_back({change, std::move(pragma), std::move(value)});
}

bool SettingHistory::undo_from(sqlite3* database, std::uint64_t change) {
  for (; !earlier_.empty() && earlier_.back().change >= change; earlier_.pop_back()) {
    const Earlier& last = earlier_.back();
    if (!last.value) return false;
    // To set a value again may write to the database, which is full.
    if (value_of(database, last.pragma) == last.value) continue;
    const std::string set = last.pragma + "=" + quoted_text(*last.value);
    if (sqlite3_exec(database, set.c_str(), nullptr, nullptr, nullptr) != SQLITE_OK) return false;
  }
  return true;
}

}  // namespace rqlite::sqlite
