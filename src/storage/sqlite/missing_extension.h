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
  constexpr auto kMissing =
      std::to_array<std::string_view>({"no such function", "no such module", "no such collation"});
  constexpr auto kTables = std::to_array<std::string_view>(
      {"bytecode", "completion", "fsdir", "generate_series", "sqlite_dbdata", "sqlite_dbpage",
       "sqlite_dbptr", "sqlite_stmt", "tables_used", "zipfile"});
  const std::string error = to_lower(message);
  return std::ranges::any_of(kMissing, [&](auto each) { return error.starts_with(each); }) ||
         std::ranges::any_of(
             kTables, [&](auto each) { return error == "no such table: " + std::string(each); });
}

}  // namespace rqlite::sqlite
