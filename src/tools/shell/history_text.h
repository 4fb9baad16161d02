#pragma once

#include <string>
#include <vector>

#include "tools/output/results.h"
#include "tools/shell/json_document.h"

namespace rqlite::shell {

// The responses of /db/history and /db/undo as text. Other clients choose the names, statements and
// values in them, so these functions escape control characters and line breaks.

// A page of the list in aligned columns. Shortens long statements, unless `is_full`.
std::string writes_text(JsonView page, bool is_full);

// The preview of an undo: its rows, schema changes, conflicts and warnings. `is_full` adds the
// values of each conflict.
std::string preview_text(JsonView preview, bool is_full);

// A page of the list for the other output modes, with nothing shortened or escaped.
class WritesTable {
 public:
  explicit WritesTable(JsonView page);
  WritesTable(const WritesTable&) = delete;

  [[nodiscard]] const output::SqlResult& result() const { return result_; }

 private:
  std::vector<std::string> values_;  // that the cells refer to
  output::SqlResult result_;
};

}  // namespace rqlite::shell
