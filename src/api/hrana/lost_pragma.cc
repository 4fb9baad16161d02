#include "api/hrana/lost_pragma.h"

#include <memory>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "common/sql/control.h"
#include "common/sql/scanner.h"
#include "common/sql/statements.h"
#include "common/sql/table_statements.h"
#include "storage/sqlite/sql_text.h"

namespace rqlite::hrana {
namespace {

// Returns the text of a second query, which finds the keys at risk, or NULL. The parameter is
// the parent table; NULL: any.
constexpr std::string_view kFindTablesWithActions = R"(
  SELECT 'SELECT column1, column2 FROM (VALUES ' ||
         group_concat(format('(%Q, %Q, EXISTS(SELECT 1 FROM main."%w" WHERE "%w" NOT NULL))',
                             child.name, link."from", child.name, link."from")) ||
         ') WHERE column3'
  FROM sqlite_schema AS child, pragma_foreign_key_list(child.name) AS link
  WHERE child.type = 'table' AND (SELECT foreign_keys FROM pragma_foreign_keys)
    AND on_delete NOT IN ('NO ACTION', 'RESTRICT')
    AND (?1 IS NULL OR (link."table" = ?1 COLLATE NOCASE AND child.name <> ?1 COLLATE NOCASE)))";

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

Error drop_has_cascaded(const std::string& table) {
  return {
      "the transaction was rolled back: PRAGMA foreign_keys=OFF has no effect inside it, so its "
      "DROP TABLE would delete or change the rows of \"" +
          table + "\". Send the PRAGMA before BEGIN, or append /no-fk/ to the URL",
      "SQL_INPUT_ERROR"};
}

// The result has the table and the column of each key to `parent` with rows at risk, or no text.
void find_children_at_risk(Stream& stream, Argument parent, Stream::Then then) {
  const auto argument = std::make_shared<const Argument>(std::move(parent));
  stream.execute({kFindTablesWithActions, {argument.get(), 1}},
                 [&stream, argument, then = std::move(then)](StepResult tables) {
                   const std::optional<std::string> query = first_text_in(tables);
                   if (!query) return then(std::move(tables));
                   const auto sql = std::make_shared<const std::string>(*query);
                   stream.execute({*sql},
                                  [sql, then](StepResult found) { then(std::move(found)); });
                 });
}

// `found` is the result of find_children_at_risk() from before the DROP TABLE.
void note_drop(std::vector<StreamState::ChildKey>& keys, const std::string& table,
               const StepResult& found) {
  for (StreamState::ChildKey& each : keys) each.is_dropped |= each.table == table;
  if (!first_text_in(found)) return;
  for (command::ValuesReader values(found.rows->values); values.has_next();) {
    keys.push_back({to_lower(values.next().bytes)});
    keys.back().column = values.next().bytes;
  }
}

void note_rename(std::vector<StreamState::ChildKey>& keys, const sql::TableRename& rename) {
  for (StreamState::ChildKey& each : keys) {
    if (each.table == rename.from && !each.is_dropped) each.table = rename.to;
    // A copy takes the place of a dropped child.
    if (each.table == rename.to) each.is_dropped = false;
  }
}

// Takes any value in a key for a restored row. So it misses a cascade that leaves orphans or
// defaults, or after which the transaction adds rows.
void commit_unless_emptied(Stream& stream, std::size_t next, Stream::Then then) {
  const std::vector<StreamState::ChildKey>& keys = stream.state().transaction.cascaded;
  while (next < keys.size() && keys[next].is_dropped) next++;
  if (next == keys.size()) return stream.execute({"COMMIT"}, std::move(then));
  const auto query = std::make_shared<const std::string>(
      "SELECT 1 FROM main." + sql::quoted_name(keys[next].table) + " AS child WHERE child." +
      sql::quoted_name(keys[next].column) + " NOT NULL LIMIT 1");
  stream.execute({*query}, [&stream, query, next, table = keys[next].table,
                            then = std::move(then)](StepResult found) {
    if (stream.failure()) return then(std::move(found));
    // After an error, either the column is gone, or the transaction, whose commit then fails.
    if (!found.rows || found.rows->count > 0) return commit_unless_emptied(stream, next + 1, then);
    stream.execute({"ROLLBACK"}, [&stream, table, then](const StepResult&) {
      stream.state().mode = StreamState::Mode::kRefused;
      then(StepResult::failed(drop_has_cascaded(table)));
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
  find_children_at_risk(stream, {}, [then = std::move(then)](StepResult found) {
    const std::optional<std::string> table = first_text_in(found);
    then(table ? rows_at_risk(*table) : std::move(found.error));
  });
}

void execute_unless_it_cascades(Stream& stream, const Stream::Statement& statement,
                                Stream::Then then) {
  StreamState& state = stream.state();
  if (state.mode != StreamState::Mode::kOpen || !state.transaction.wants_foreign_keys_off)
    return stream.execute(statement, std::move(then));
  if (sql::control_of(statement.sql) == sql::Control::kCommit)
    return commit_unless_emptied(stream, 0, std::move(then));
  if (const std::optional<sql::TableRename> rename = sql::table_rename_by(statement.sql)) {
    return stream.execute(statement,
                          [&state, rename = *rename, then = std::move(then)](StepResult result) {
                            if (result.ok()) note_rename(state.transaction.cascaded, rename);
                            then(std::move(result));
                          });
  }
  const std::optional<sql::TableName> table = sql::table_dropped_by(statement.sql);
  if (!table || table->schema == "temp") return stream.execute(statement, std::move(then));
  find_children_at_risk(
      stream, {.type = sqlite::ValueType::kText, .bytes = table->name},
      [&stream, statement, name = table->name, then = std::move(then)](StepResult found) {
        if (found.error) return then(std::move(found));
        note_drop(stream.state().transaction.cascaded, name, found);
        stream.execute(statement, then);
      });
}

}  // namespace rqlite::hrana
