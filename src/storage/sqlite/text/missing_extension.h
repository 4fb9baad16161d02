#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "common/base/text.h"

namespace rqlite::sqlite {

// Whether SQLite's error message is about an extension, which the program sqlite3 may have.
// It decides where a script in the log ends, so a change needs a new cluster level.
inline bool lacks_extension(std::string_view message) {
  constexpr auto kMissing = std::to_array<std::string_view>(
      {"no such function", "no such module", "no such collation", "unknown function"});
  constexpr auto kTables = std::to_array<std::string_view>(
      {"bytecode", "completion", "fsdir", "generate_series", "sqlite_dbdata", "sqlite_dbpage",
       "sqlite_dbptr", "sqlite_stmt", "tables_used", "zipfile"});
  const std::string error = to_lower(message);
  // In a view, a trigger or ALTER TABLE, SQLite puts the place before the message, and the schema
  // before the name of a table.
  const auto has = [&](std::string_view part) { return error.find(part) != std::string::npos; };
  const std::string_view name = std::string_view(error).substr(error.find_last_of(" .") + 1);
  return std::ranges::any_of(kMissing, has) ||
         (has("no such table: ") && std::ranges::count(kTables, name) > 0);
}

}  // namespace rqlite::sqlite
