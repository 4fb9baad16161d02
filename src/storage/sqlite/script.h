#pragma once

#include <string>
#include <string_view>

#include "common/base/result.h"
#include "storage/sqlite/extensions.h"

namespace rqlite::sqlite {

// Scripts: SQL texts with many statements, such as dumps.

// Makes `sql` atomic by adding BEGIN and COMMIT around its statements: after leading settings that
// have no effect in a transaction, and before trailing ones. Leaves `sql` unchanged if it has
// transactions of its own, a statement that cannot run in one, or fewer than two statements.
void wrap_in_transaction(std::string& sql);

// SQLite ends a comment only at a line feed. If all lines end with carriage returns only, replaces
// each one that ends a comment with a line feed, so that the next line is not skipped. Quoted text
// is unchanged.
void end_comments_at_returns(std::string& sql);

// Dumps of the sqlite3 shell. For virtual tables (full-text search, R-tree) they write directly to
// the schema and to the module's own tables, which client statements must not do.

// Whether `sql` enables that.
bool writes_schema(std::string_view sql);

// Converts such a dump to one that needs no special rights: runs `sql`, a complete dump, in a new
// database at `path`, and writes that database as write_dump() does. The caller must delete the
// file, whatever the outcome.
//
// Returns kInvalid, with SQLite's message, if `sql` fails there, or if its result cannot be written
// as SQL: a contentless full-text table has only its index. Blocks.
Result<std::string> rewrite_shell_dump(const std::string& sql, const std::string& path,
                                       const Extensions& extensions);

}  // namespace rqlite::sqlite
