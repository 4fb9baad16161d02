#include "tools/shell/statement_traits.h"

#include <string>

#include "common/base/text.h"
#include "common/sql/pragma.h"
#include "common/sql/scanner.h"
#include "common/sql/shape.h"
#include "common/sql/statements.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::shell {

StatementKind kind_of(std::string_view statement) {
  const sql::Keyword keyword = sql::first_keyword(statement);
  if (keyword == sql::Keyword::kOther) return StatementKind::kCountsRows;
  return keyword == sql::Keyword::kPragma &&
                 equal_ignoring_case(sql::pragma_name(statement), "writable_schema")
             ? StatementKind::kWritableSchema
             : StatementKind::kCountsNothing;
}

bool may_return_rows(std::string_view statement) {
  sql::Scanner scanner(statement);
  const std::string first = to_lower(scanner.next());
  if (first == "pragma") return !sqlite::may_change_session(statement);
  if (first == "select" || first == "values" || first == "with" || first == "explain") return true;
  for (std::string_view word = scanner.next(); !word.empty(); word = scanner.next()) {
    if (equal_ignoring_case(word, "returning")) return true;
  }
  return false;
}

bool sets_up_session(std::string_view statement) {
  return sql::temporary_object_of(statement) || sqlite::changes_meaning_of_sql(statement);
}

bool protects_rows(std::string_view statement) {
  return sets_up_session(statement) || sql::foreign_keys_set_by(statement).has_value() ||
         sql::first_keyword(statement) == sql::Keyword::kAttach;
}

bool may_be_refused(std::string_view statement) {
  return sql::first_keyword(statement) == sql::Keyword::kVacuumInto ||
         sqlite::forbidden(statement).has_value();
}

bool is_dispensable(std::string_view statement) {
  const std::string first = to_lower(sql::Scanner(statement).next());
  if (first != "pragma") {
    return first.empty() || first == "select" || first == "values" || first == "explain";
  }
  const std::string name = to_lower(sql::pragma_name(statement));
  return sqlite::forbidden(statement) && name != "query_only" && name != "writable_schema";
}

}  // namespace rqlite::shell
