#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/file_system.h"
#include "tools/terminal/line_editor.h"

namespace rqlite::shell {

// The names that SQL can use.
struct SchemaNames {
  struct Column {
    std::string table;
    std::string name;
  };
  std::vector<Column> columns;  // of all tables and views
};

// Finds out how a line may go on: commands and their arguments, names of files, keywords, tables
// and columns.
class Completer {
 public:
  // `schema` is called when names are needed. `files` must outlive *this.
  Completer(FileSystem& files, std::function<SchemaNames()> schema)
      : files_(files), schema_(std::move(schema)) {}

  // `line` ends at the cursor.
  [[nodiscard]] terminal::Completions complete(std::string_view line) const;

 private:
  [[nodiscard]] std::vector<std::string> file_names(const std::string& start) const;
  [[nodiscard]] std::vector<std::string> table_names(const std::string& start) const;
  [[nodiscard]] std::vector<std::string> sql_words(std::string_view line,
                                                   std::string_view word) const;

  FileSystem& files_;
  const std::function<SchemaNames()> schema_;
};

}  // namespace rqlite::shell
