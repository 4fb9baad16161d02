#include "api/hrana/lost_pragma.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "common/sql/pragma.h"
#include "common/sql/shape.h"
#include "common/sql/statements.h"

namespace rqlite::hrana {
namespace {

// Returns the text of a second query, which finds the tables with rows at risk, or NULL.
constexpr std::string_view kFindTablesWithActions = R"(
  SELECT 'SELECT column1 FROM (VALUES ' ||
         group_concat(format('(%Q, EXISTS(SELECT 1 FROM main."%w" WHERE "%w" NOT NULL))',
                             child.name, child.name, link."from")) ||
         ') WHERE column2'
  FROM sqlite_schema AS child, pragma_foreign_key_list(child.name) AS link
  WHERE child.type = 'table' AND (SELECT foreign_keys FROM pragma_foreign_keys)
    AND on_delete NOT IN ('NO ACTION', 'RESTRICT'))";

std::optional<std::string> first_text_in(const StepResult& result) {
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

// The result has the names of the tables, or no text.
void find_tables_at_risk(Stream& stream, Stream::Then then) {
  stream.execute({kFindTablesWithActions}, [&stream, then = std::move(then)](StepResult tables) {
    const std::optional<std::string> query = first_text_in(tables);
    if (!query) return then(std::move(tables));
    const auto sql = std::make_shared<const std::string>(*query);
    stream.execute({*sql}, [sql, then](StepResult found) { then(std::move(found)); });
  });
}

// Far quicker than splitting a long sequence into its statements.
bool mentions_foreign_keys(std::string_view sql) {
  constexpr std::string_view kName = "foreign_keys";
  return !std::ranges::search(sql, kName, {}, [](char c) { return to_lower(c); }).empty();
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
    is_off = sql::first_keyword(statement) == sql::Keyword::kPragma &&
             !sql::foreign_keys_set_by(statement).value_or(!is_off);
  };
  if (request.type == Request::Type::kSequence && mentions_foreign_keys(sql_of(request.text))) {
    sql::StatementReader reader(sql_of(request.text));
    while (const auto next = reader.next()) add(next->text);
  }
  for (const Step& step : request.steps) add(sql_of(step.statement.text));
  return is_off;
}

void check_lost_pragma(Stream& stream, std::function<void(std::optional<Error>)> then) {
  find_tables_at_risk(stream, [then = std::move(then)](StepResult found) {
    const std::optional<std::string> table = first_text_in(found);
    then(table ? rows_at_risk(*table) : std::move(found.error));
  });
}

}  // namespace rqlite::hrana
