#include "api/hrana/lost_pragma.h"

#include <memory>
#include <string>
#include <utility>

#include "common/sql/statements.h"
#include "common/sql/table_statements.h"
#include "storage/sqlite/sql_text.h"

namespace rqlite::hrana {
namespace {

// Returns the text of a second query, which finds a table at risk, or NULL. The parameter is
// the parent table; NULL: any.
constexpr std::string_view kFindTablesWithActions = R"(
  SELECT 'SELECT name FROM (SELECT column1 AS name, column2 AS has_rows FROM (VALUES ' ||
         group_concat(format('(%Q, EXISTS(SELECT 1 FROM main."%w"))', name, name)) ||
         ')) WHERE has_rows LIMIT 1'
  FROM sqlite_schema AS child
  WHERE type = 'table' AND (SELECT foreign_keys FROM pragma_foreign_keys) AND EXISTS(
    SELECT 1 FROM pragma_foreign_key_list(child.name)
    WHERE on_delete NOT IN ('NO ACTION', 'RESTRICT')
      AND (?1 IS NULL OR ("table" = ?1 COLLATE NOCASE AND child.name <> ?1 COLLATE NOCASE))))";

std::optional<std::string> only_text_in(const StepResult& result) {
  if (!result.rows || result.rows->count == 0) return std::nullopt;
  const sqlite::ValueView value = command::ValuesReader(result.rows->values).next();
  if (value.type != sqlite::ValueType::kText) return std::nullopt;
  return std::string(value.bytes);
}

Error rows_at_risk(const std::string& table) {
  return {
      "PRAGMA foreign_keys=OFF may not last, because this client opens new connections "
      "by itself. A migration could then delete or change the rows of \"" +
          table +
          "\". Append /no-fk/ to the URL, so that each connection begins with foreign keys off",
      "SQL_INPUT_ERROR"};
}

Error cascade_to(const std::string& table) {
  return {
      "PRAGMA foreign_keys=OFF has no effect inside a transaction, so this DROP TABLE could delete "
      "or change the rows of \"" +
          table + "\". Send the PRAGMA before BEGIN, or append /no-fk/ to the URL",
      "SQL_INPUT_ERROR"};
}

// Calls `then` with the `error_for` a child of `parent` that has rows at risk, if there is one.
void check_children(Stream& stream, Argument parent, Error (*error_for)(const std::string&),
                    std::function<void(std::optional<Error>)> then) {
  const auto argument = std::make_shared<const Argument>(std::move(parent));
  stream.execute({kFindTablesWithActions, {argument.get(), 1}},
                 [&stream, argument, error_for, then = std::move(then)](StepResult tables) {
                   const std::optional<std::string> query = only_text_in(tables);
                   if (!query) return then(std::move(tables.error));
                   const auto sql = std::make_shared<const std::string>(*query);
                   stream.execute({*sql}, [sql, error_for, then](StepResult found) {
                     const std::optional<std::string> table = only_text_in(found);
                     then(table ? error_for(*table) : std::move(found.error));
                   });
                 });
}

}  // namespace

bool ends_with_foreign_keys_off(const Request& request,
                                const std::function<std::string_view(std::int64_t)>& stored) {
  const auto sql_of = [&stored](const Text& text) -> std::string_view {
    if (text.sql) return *text.sql;
    return text.id ? stored(*text.id) : "";
  };
  bool is_off = false;
  const auto add = [&is_off](std::string_view statement) {
    is_off = sqlite::first_keyword(statement) == sqlite::Keyword::kPragma &&
             !sqlite::foreign_keys_set_by(statement).value_or(!is_off);
  };
  if (request.type == Request::Type::kSequence) {
    sql::StatementReader reader(sql_of(request.text));
    while (const auto next = reader.next()) add(next->text);
  }
  for (const Step& step : request.steps) add(sql_of(step.statement.text));
  return is_off;
}

void check_lost_pragma(Stream& stream, std::function<void(std::optional<Error>)> then) {
  check_children(stream, {}, rows_at_risk, std::move(then));
}

void execute_unless_it_cascades(Stream& stream, const Stream::Statement& statement,
                                Stream::Then then) {
  const StreamState& state = stream.state();
  std::optional<sql::TableName> table;
  if (state.mode == StreamState::Mode::kOpen && state.transaction.wants_foreign_keys_off)
    table = sql::table_dropped_by(statement.sql);
  if (!table || table->schema == "temp") return stream.execute(statement, std::move(then));
  check_children(stream, {.type = sqlite::ValueType::kText, .bytes = table->name}, cascade_to,
                 [&stream, statement, then = std::move(then)](std::optional<Error> error) {
                   error ? then(StepResult::failed(*std::move(error)))
                         : stream.execute(statement, then);
                 });
}

}  // namespace rqlite::hrana
