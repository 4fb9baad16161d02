#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/sql/scanner.h"

namespace rqlite::sql {

// Finds the statements of a text one by one, including triggers with statements in their body.
class StatementReader {
 public:
  struct Statement {
    std::string_view text;  // from its first word to its `;`, if it has one
    std::size_t begin = 0;  // where the text is
    std::size_t end = 0;
  };

  explicit StatementReader(std::string_view sql) : sql_(sql), scanner_(sql) {}

  // Returns nullopt at the end. Skips empty statements.
  std::optional<Statement> next();

 private:
  void skip_trigger();

  const std::string_view sql_;
  Scanner scanner_;
};

// The text of each statement, as StatementReader finds it.
std::vector<std::string_view> split_statements(std::string_view sql);

// The line of `sql`, from 1, on which the first statement at or after `offset` begins.
std::uint32_t line_of_statement(std::string_view sql, std::size_t offset);

// The name of the table, view or trigger that the statement creates in the temporary database;
// nullopt if it creates none.
std::optional<std::string> temporary_object_of(std::string_view statement);

}  // namespace rqlite::sql
