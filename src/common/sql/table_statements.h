#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace rqlite::sql {

// Which tables one statement drops, renames or copies, by its text. All names are in lower case.

struct TableName {
  std::string schema;  // empty if the statement names none
  std::string name;
};

// The table of a DROP TABLE.
std::optional<TableName> table_dropped_by(std::string_view statement);

struct NewTable {
  std::string name;
  bool may_exist = false;  // The statement says IF NOT EXISTS.
};

// The table of a CREATE TABLE.
std::optional<NewTable> table_created_by(std::string_view statement);

struct TableRename {
  std::string from;
  std::string to;
};

std::optional<TableRename> table_rename_by(std::string_view statement);

// The names after FROM and JOIN in any text. Some may be those of columns and functions.
std::set<std::string> tables_read_by(std::string_view text);

struct RowCopy {
  std::string target;
  std::set<std::string> sources;
  bool is_update = false;
};

// What an INSERT, UPDATE or CREATE TABLE reads with FROM, and where it stores that.
std::optional<RowCopy> row_copy_by(std::string_view statement);

}  // namespace rqlite::sql
