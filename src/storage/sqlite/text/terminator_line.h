#pragma once

#include <string_view>

#include "common/base/text.h"
#include "storage/sqlite/text/grammar.h"

namespace rqlite::sqlite {

// Whether the line is `GO` or `/`, with only whitespace and whole comments after it. The program
// sqlite3 takes such a line for a `;`, whereas SQLite itself reads a name or a division.
inline bool is_terminator_line(std::string_view line) {
  line = trimmed(line);
  const bool is_go = equal_ignoring_case(line.substr(0, 2), "go");
  if (!is_go && !line.starts_with('/')) return false;
  Grammar rest;
  rest.add(line.substr(is_go ? 2 : 1));
  return rest.is_empty() && !rest.has_tokens();
}

}  // namespace rqlite::sqlite
