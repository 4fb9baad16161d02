#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "storage/sqlite/budget.h"
#include "storage/sqlite/extensions.h"

namespace rqlite::sqlite {

// Dumps of the sqlite3 shell. For virtual tables (full-text search, R-tree) they write directly to
// the schema and to the module's own tables, which client statements must not do.

// Whether `sql` enables that.
bool writes_schema(std::string_view sql);

// What a conversion may use.
struct DumpLimits {
  Budget budget;  // for running the dump, and once more for reading it; the text counts as rows
  std::function<bool()> is_ended;
};

// Converts such a dump to one that needs no special rights: runs `sql`, a complete dump, in a new
// database at `path`, and writes that database as write_dump() does. The caller must delete the
// file after success and after an error.
//
// Returns kInvalid, with SQLite's message, if `sql` fails there, edits rows of the schema or
// exceeds `limits`, or if its result cannot be written as SQL: a contentless full-text table has
// only its index. Blocks.
Result<std::string> rewrite_shell_dump(const std::string& sql, const std::string& path,
                                       const Extensions& extensions, const DumpLimits& limits);

}  // namespace rqlite::sqlite
