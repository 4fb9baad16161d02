#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "storage/sqlite/error.h"

namespace rqlite::sqlite {

class Connection;

// UPDATE and DELETE with ORDER BY and LIMIT. SQLite supports them only if its parser was generated
// with them, and the parser in the amalgamation was not.
//
// Rewrites the first statement of `sql` to change the rows whose keys a SELECT with the same ORDER
// BY and LIMIT returns, as SQLite itself does. Returns nullopt if it is another kind of statement.
// `error` says why a rewrite is impossible. `end` is set to the statement's end in `sql`.
//
//   DELETE FROM t WHERE a > 1 RETURNING b ORDER BY a LIMIT 2
//   DELETE FROM t WHERE rowid IN (SELECT rowid FROM t WHERE (a > 1) ORDER BY a LIMIT 2) RETURNING b
std::optional<std::string> rewrite_limited_change(Connection& connection, std::string_view sql,
                                                  std::size_t& end, Error& error);

}  // namespace rqlite::sqlite
