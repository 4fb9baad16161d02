#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "storage/sqlite/budget.h"
#include "storage/sqlite/extensions.h"

namespace rqlite::sqlite {

// Dumps that restore virtual tables (full-text search, R-tree) as client statements must not: those
// of the sqlite3 shell write directly to the schema and to the shadow tables of the module. Those
// of rqlite write only to the shadow tables, as ours do for a contentless index.

// Whether `sql` enables writes to the schema.
bool writes_schema(std::string_view sql);
// The first virtual table that `sql` creates and whose shadow tables it then empties, to fill them.
std::optional<std::string> first_table_with_filled_shadows(std::string_view sql);

// What a conversion may use.
struct DumpLimits {
  Budget budget;  // for running the dump, and once more for reading it; the text counts as rows
  std::function<bool()> is_ended;
};

// Converts such a dump: runs `sql`, a complete dump, in a new database at `path`, and writes that
// database as write_dump() does. The result fills only the shadow tables of contentless indexes,
// which it has created itself, and which have passed SQLite's check. The caller must delete the
// file after success and after an error.
//
// Returns kInvalid, with SQLite's message, if `sql` fails there, edits rows of the schema or
// exceeds `limits`, or if such an index is corrupt. Blocks.
Result<std::string> rewrite_shell_dump(const std::string& sql, const std::string& path,
                                       const Extensions& extensions, const DumpLimits& limits);

// Whether `sql` begins as the dumps of this server, of rqlite, of the sqlite3 shell and of Python
// do.
bool is_dump(std::string_view sql);
// Only runs the dump, in the empty database at `path`, after the PRAGMAs in `setup`. It fails as
// rewrite_shell_dump() does.
Status run_dump(std::string_view sql, const std::string& path, const std::string& setup,
                const DumpLimits& limits);

}  // namespace rqlite::sqlite
