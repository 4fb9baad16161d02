#include "storage/sqlite/setting_history.h"

#include <sqlite3.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "storage/sqlite/sql_writer.h"

namespace rqlite::sqlite {
namespace {

bool is_named(const std::string& pragma, std::string_view name) {
  return pragma.ends_with(sql::quoted_name(name));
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

void SettingHistory::note(const Setting& setting, sqlite3* database) {
  std::string pragma = "PRAGMA ";
  if (setting.schema != nullptr) pragma += sql::quoted_name(to_lower(setting.schema)) + ".";
  pragma += sql::quoted_name(to_lower(setting.name));
  std::optional<std::string> earlier;
  if (database != nullptr) earlier = value_of(database, pragma);
  changes_.push_back({setting.change, std::move(pragma), std::string(setting.value),
                      database != nullptr, std::move(earlier)});
}

bool SettingHistory::undo_from(sqlite3* database, std::uint64_t change) {
  for (; !changes_.empty() && changes_.back().number >= change; changes_.pop_back()) {
    const Change& last = changes_.back();
    if (!last.is_in_transaction) continue;  // it is the first statement to run again
    if (!last.earlier) return false;
    // To set a value again may write to the database, which is full.
    if (value_of(database, last.pragma) == last.earlier) continue;
    const std::string set = last.pragma + "=" + quoted_text(*last.earlier);
    if (sqlite3_exec(database, set.c_str(), nullptr, nullptr, nullptr) != SQLITE_OK) return false;
  }
  return true;
}

bool SettingHistory::has_set(std::string_view name) const {
  return std::ranges::any_of(changes_,
                             [name](const Change& each) { return is_named(each.pragma, name); });
}

std::string SettingHistory::to_sql(std::initializer_list<std::string_view> without) const {
  std::map<std::string_view, const Change*> last;
  for (const Change& each : changes_) last[each.pragma] = &each;
  std::string sql;
  for (const Change& each : changes_) {
    const auto is_it = [&each](std::string_view name) { return is_named(each.pragma, name); };
    if (last[each.pragma] != &each || std::ranges::any_of(without, is_it)) continue;
    sql += each.pragma + "=" + quoted_text(each.value) + ";\n";
  }
  return sql;
}

}  // namespace rqlite::sqlite
