#include "tools/shell/table_rebuild.h"

#include <fmt/format.h>

#include <initializer_list>
#include <vector>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "common/sql/statements.h"
#include "tools/output/sql_literal.h"

namespace rqlite::shell {
namespace {

// Moves `scanner` past these words if they come next.
bool take_words(sql::Scanner& scanner, std::initializer_list<std::string_view> words) {
  sql::Scanner ahead = scanner;
  for (const std::string_view word : words) {
    if (!equal_ignoring_case(ahead.next(), word)) return false;
  }
  scanner = ahead;
  return true;
}

// Without its schema.
std::string take_name(sql::Scanner& scanner) {
  const std::string_view first = scanner.next();
  return sql::unquoted(take_words(scanner, {"."}) ? scanner.next() : first);
}

}  // namespace

std::optional<std::string> table_dropped_by(std::string_view statement) {
  sql::Scanner scanner(statement);
  if (!take_words(scanner, {"drop", "table"})) return std::nullopt;
  take_words(scanner, {"if", "exists"});
  return take_name(scanner);
}

bool renames_table_to(std::string_view statements, std::string_view name) {
  sql::StatementReader reader(statements);
  while (const std::optional<sql::StatementReader::Statement> each = reader.next()) {
    sql::Scanner scanner(each->text);
    if (!take_words(scanner, {"alter", "table"})) continue;
    take_name(scanner);
    if (take_words(scanner, {"rename", "to"}) && equal_ignoring_case(take_name(scanner), name))
      return true;
  }
  return false;
}

Status check_drop_keeps_other_rows(const Ask& ask, const std::string& table) {
  // For each key with an action, a query that names its table if a row has that key.
  const Result<std::vector<std::string>> queries = ask({fmt::format(
      R"(SELECT format('SELECT %Q FROM main."%w" WHERE %s LIMIT 1', child.name, child.name,
                       group_concat(format('"%w" NOTNULL', "key"."from"), ' AND '))
         FROM main.sqlite_master child,
              pragma_foreign_key_list(child.name, 'main') "key"
         WHERE child.type = 'table' AND "key"."table" COLLATE NOCASE = {0}
           AND child.name COLLATE NOCASE <> {0}
           AND "key".on_delete IN ('CASCADE', 'SET NULL', 'SET DEFAULT')
         GROUP BY child.name, "key".id)",
      output::text_literal(table))});
  if (!queries.ok() || queries->empty()) return queries.status();
  const Result<std::vector<std::string>> children = ask(*queries);
  if (!children.ok() || children->empty()) return children.status();
  return invalid(fmt::format(
      "it replaces the table {} while foreign keys are on, which would delete or change the rows "
      "of {} that refer to it. Put PRAGMA foreign_keys=OFF before the DROP TABLE, outside any "
      "transaction",
      table, children->front()));
}

}  // namespace rqlite::shell
