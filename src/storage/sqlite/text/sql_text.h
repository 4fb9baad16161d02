#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/sql/shape.h"

namespace rqlite::sqlite {

class Connection;

// The server's rules for SQL texts that it has not prepared yet.

// Whether all of `sql` may share a transaction with other requests: it is a single statement that
// neither controls transactions nor behaves differently, or changes its connection, inside one.
bool is_groupable(sql::Shape shape);

// Whether the result of such a statement may be fixed when it is prepared: EXPLAIN and PRAGMA use
// the schema as the connection knows it then, and do not check it again when they run.
bool is_answered_when_prepared(sql::Keyword first);

// Why no statement with this text may run, or nullopt: a PRAGMA reserved for the server
// ("disallowed pragma"), or an ATTACH ("disallowed attach"). Checks every statement in the text.
// Connections refuse a few more PRAGMAs (is_forbidden_pragma()).
std::optional<std::string_view> forbidden(std::string_view sql);

// The result of forbidden(), and more that the same scan finds.
struct CheckedText {
  std::optional<std::string_view> forbidden;
  bool has_settings = false;  // whether take_out_settings() would change the text
  // The path of each file that a VACUUM INTO would write. Empty if the statement does not end with
  // it as a plain string: only running the statement tells then.
  std::vector<std::string> copies = {};
};
CheckedText check_text(std::string_view sql);

// Removes the values from PRAGMAs that applications send at start but that only the server may set,
// such as `journal_size_limit`. They then return the current value. Returns false if there are
// none.
bool take_out_settings(std::string& sql);

// Whether a statement of `sql` is a PRAGMA that may change a setting of its connection.
bool may_change_session(std::string_view sql);
// Whether the statement sets one of the PRAGMAs, besides foreign_keys, without which later
// statements would succeed with another effect.
bool changes_meaning_of_sql(std::string_view statement);
// Whether the PRAGMA, even with a value, only returns something or changes the database itself.
bool leaves_session_alone(std::string_view pragma);

// Whether the last statement of `sql` is an EXPLAIN or a PRAGMA whose result depends on more than
// the schema and the rows.
bool ends_with_local_report(std::string_view sql);

// Whether clients must not run this PRAGMA, by its name as written and whether it sets a value.
bool is_forbidden_pragma(std::string_view name, bool has_value);

// `sql` with backticks in place of double quotes, so that SQLite cannot take a name for a string.
// nullopt if it has none.
std::optional<std::string> with_backticks(std::string_view sql);

// Returns the syntax error in `sql`, or nullopt if SQLite can parse all of it; "EOF" if it has no
// statement. Runs nothing, not even a PRAGMA. Does not check tables and columns, which may differ
// when it is run.
std::optional<std::string> syntax_error(Connection& connection, std::string_view sql);

}  // namespace rqlite::sqlite
