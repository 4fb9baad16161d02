#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace rqlite::shell {

// Which tables one statement drops, renames or copies, by its text. All names are in lower case.

struct TableName {
  std::string schema;  // empty if the statement names none
  std::string name;
};

// The table of a DROP TABLE.
std::optional<TableName> table_dropped_by(std::string_view statement);
// The new name of an ALTER TABLE … RENAME TO.
std::optional<std::string> table_name_given_by(std::string_view statement);

struct RowCopy {
  std::string target;
  std::set<std::string> sources;  // may also have names of columns and functions
};

// What an INSERT, UPDATE or CREATE TABLE reads with FROM, and where it stores that.
std::optional<RowCopy> row_copy_by(std::string_view statement);

}  // namespace rqlite::shell
