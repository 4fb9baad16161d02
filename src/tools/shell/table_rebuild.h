#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace rqlite::shell {

// Migrations change a column by filling a new table, dropping the old one, and giving the new one
// its name. With foreign keys on, SQLite runs their ON DELETE actions at that DROP. Not all tools
// switch them off first, because they are off by default in SQLite.

// The table of a DROP TABLE; nullopt for any other statement.
std::optional<std::string> table_dropped_by(std::string_view statement);
// Whether one of the statements gives a table this name.
bool renames_table_to(std::string_view statements, std::string_view name);

// Runs queries where the DROP TABLE will run, and returns the first value of all their rows.
using Ask = std::function<Result<std::vector<std::string>>(const std::vector<std::string>&)>;

// kInvalid if dropping the table would delete or change rows of another one, with foreign keys on.
Status check_drop_keeps_other_rows(const Ask& ask, const std::string& table);

}  // namespace rqlite::shell
