#include "storage/sqlite/setting_history.h"

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::sqlite {
namespace {

bool is_named(const std::string& pragma, std::string_view name) {
  return pragma.ends_with(sql::quoted_name(name));
}

}  // namespace

void SettingHistory::note(const char* schema, std::string_view name, std::string_view value) {
  std::string pragma = "PRAGMA ";
  if (schema != nullptr) pragma += sql::quoted_name(to_lower(schema)) + ".";
  pragma += sql::quoted_name(to_lower(name));
  changes_.push_back({std::move(pragma), std::string(value)});
}

bool SettingHistory::has_set(std::string_view name) const {
  return std::ranges::any_of(changes_,
                             [name](const Change& each) { return is_named(each.pragma, name); });
}

bool SettingHistory::has_only(std::initializer_list<std::string_view> names) const {
  return std::ranges::all_of(changes_, [names](const Change& each) {
    return std::ranges::any_of(
        names, [&each](std::string_view name) { return is_named(each.pragma, name); });
  });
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
