#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "sql/scanner.h"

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

// Whether the statement creates a table, view or trigger in the temporary database.
bool creates_temporary_object(std::string_view statement);

}  // namespace rqlite::sql
