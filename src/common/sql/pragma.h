#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/sql/scanner.h"

namespace rqlite::sql {

struct Pragma {
  std::string name;
  bool has_value = false;
  std::string value = {};  // its first token
};

// `scanner` is after the word PRAGMA.
Pragma read_pragma(Scanner scanner);

// SQLite takes a word that it does not know for off.
bool is_on(std::string_view value);

// The name of the PRAGMA at the start of `sql`, as written but without quotes. Precondition: the
// first keyword is kPragma or kOptimize.
std::string pragma_name(std::string_view sql);

// The value that the statement gives to PRAGMA foreign_keys; nullopt if it is another statement.
std::optional<bool> foreign_keys_set_by(std::string_view statement);

}  // namespace rqlite::sql
