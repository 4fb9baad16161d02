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
         group_concat(format('(%Q, EXISTS(SELECT 1 FROM main."%w" WHERE "%w" NOT NULL))',
                             child.name, child.name, link."from")) ||
         ')) WHERE has_rows LIMIT 1'
  FROM sqlite_schema AS child, pragma_foreign_key_list(child.name) AS link
  WHERE child.type = 'table' AND (SELECT foreign_keys FROM pragma_foreign_keys)
    AND on_delete NOT IN ('NO ACTION', 'RESTRICT')
    AND (?1 IS NULL OR (link."table" = ?1 COLLATE NOCASE AND child.name <> ?1 COLLATE NOCASE)))";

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

Error rebuild_has_cascaded(const std::string& table) {
  return {
      "the transaction was rolled back: PRAGMA foreign_keys=OFF has no effect inside it, so "
      "rebuilding \"" +
          table +
          "\" would delete or change rows of other tables. Send the PRAGMA before BEGIN, or append "
          "/no-fk/ to the URL",
      "SQL_INPUT_ERROR"};
}

// The only text in the result names a child of `parent` that has rows at risk, if there is one.
void find_child_at_risk(Stream& stream, Argument parent, Stream::Then then) {
  const auto argument = std::make_shared<const Argument>(std::move(parent));
  stream.execute({kFindTablesWithActions, {argument.get(), 1}},
                 [&stream, argument, then = std::move(then)](StepResult tables) {
                   const std::optional<std::string> query = only_text_in(tables);
                   if (!query) return then(std::move(tables));
                   const auto sql = std::make_shared<const std::string>(*query);
                   stream.execute({*sql},
                                  [sql, then](StepResult found) { then(std::move(found)); });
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
  find_child_at_risk(stream, {}, [then = std::move(then)](StepResult found) {
    const std::optional<std::string> table = only_text_in(found);
    then(table ? rows_at_risk(*table) : std::move(found.error));
  });
}

void execute_unless_it_cascades(Stream& stream, const Stream::Statement& statement,
                                Stream::Then then) {
  StreamState& state = stream.state();
  if (state.mode != StreamState::Mode::kOpen || !state.transaction.wants_foreign_keys_off)
    return stream.execute(statement, std::move(then));
  if (const auto rename = sql::table_rename_by(statement.sql);
      rename && state.transaction.cascaded.contains(rename->to)) {
    return stream.execute({"ROLLBACK"},
                          [&state, table = rename->to, then = std::move(then)](const StepResult&) {
                            state.mode = StreamState::Mode::kFailed;
                            const Error error = rebuild_has_cascaded(table);
                            state.refusal = error.message;
                            then(StepResult::failed(error));
                          });
  }
  const std::optional<sql::TableName> table = sql::table_dropped_by(statement.sql);
  if (!table || table->schema == "temp") return stream.execute(statement, std::move(then));
  find_child_at_risk(
      stream, {.type = sqlite::ValueType::kText, .bytes = table->name},
      [&stream, statement, name = table->name, then = std::move(then)](StepResult found) {
        if (found.error) return then(std::move(found));
        if (only_text_in(found)) stream.state().transaction.cascaded.insert(name);
        stream.execute(statement, then);
      });
}

}  // namespace rqlite::hrana
