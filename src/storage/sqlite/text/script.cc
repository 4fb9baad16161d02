#include "storage/sqlite/text/script.h"

#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "common/base/text.h"
#include "common/sql/pragma.h"
#include "common/sql/scanner.h"
#include "common/sql/shape.h"
#include "common/sql/statements.h"
#include "storage/sqlite/functions/vector_index.h"

namespace rqlite::sqlite {

namespace {

bool sets_foreign_keys(std::string_view pragma) {
  return equal_ignoring_case(sql::pragma_name(pragma), "foreign_keys");
}

}  // namespace

void wrap_in_transaction(std::string& sql) {
  sql::StatementReader reader(sql);
  std::optional<std::size_t> begin;
  std::size_t end = 0;
  std::size_t statements = 0;
  bool setting_behind = false;
  while (const auto statement = reader.next()) {
    switch (sql::first_keyword(statement->text)) {
      case sql::Keyword::kPragma:
        // The PRAGMA that has no effect in a transaction.
        if (sets_foreign_keys(statement->text)) {
          setting_behind = begin.has_value();
          continue;
        }
        break;
      case sql::Keyword::kBegin:
      case sql::Keyword::kCommit:
      case sql::Keyword::kRollback:
      case sql::Keyword::kSavepoint:
      case sql::Keyword::kRelease:
      case sql::Keyword::kAttach:
      case sql::Keyword::kDetach:
      case sql::Keyword::kVacuum:
      case sql::Keyword::kVacuumInto:
        return;
      case sql::Keyword::kNone:
      case sql::Keyword::kOptimize:
      case sql::Keyword::kExplain:
      case sql::Keyword::kDefinition:
      case sql::Keyword::kOther:
        break;
    }
    if (setting_behind) return;  // the setting is meant for the statements after it
    if (!begin) begin = statement->begin;
    end = statement->end;
    statements++;
  }
  if (statements < 2) return;
  // The last statement may lack its `;`, and a comment after it its line feed.
  sql.insert(end, sql[end - 1] == ';' ? "COMMIT;" : "\n;COMMIT;");
  sql.insert(*begin, "BEGIN;");
}

bool has_no_content(std::string_view sql) {
  sql::StatementReader reader(sql);
  while (const auto statement = reader.next()) {
    const sql::Keyword keyword = sql::first_keyword(statement->text);
    if (keyword == sql::Keyword::kNone) continue;
    if (keyword != sql::Keyword::kPragma || !sets_foreign_keys(statement->text)) return false;
  }
  return true;
}

void drop_tables_of_vector_indexes(std::string& sql) {
  constexpr std::string_view kList = "libsql_vector_meta_shadow";
  if (sql.find(kList) == std::string::npos) return;
  std::set<std::string> tables;
  std::vector<std::string> unwanted{std::string(kList)};
  sql::StatementReader reader(sql);
  while (const auto statement = reader.next()) {
    sql::Scanner scanner(statement->text);
    if (!equal_ignoring_case(scanner.next(), "create")) continue;
    const bool is_table = equal_ignoring_case(scanner.next(), "table");
    std::string_view name = scanner.next();
    while (is_one_of(name, {"if", "not", "exists"})) name = scanner.next();
    if (is_table) tables.insert(sql::unquoted(name));
    const Result<std::optional<VectorIndex>> index = VectorIndex::parse(statement->text);
    if (index.ok() && *index) unwanted.push_back(sql::unquoted(name) + "_shadow");
  }
  if (!tables.contains(unwanted.front())) return;
  for (const std::string& each : unwanted) {
    if (tables.contains(each)) sql += "\n;DROP TABLE IF EXISTS " + sql::quoted_name(each);
  }
}

void blank_out_statements_about_file(std::string& sql) {
  const auto is_about_file = [](std::string_view statement) {
    sql::Scanner scanner(statement);
    const std::string_view verb = scanner.next();
    if (equal_ignoring_case(verb, "pragma")) {
      return is_one_of(sql::read_pragma(scanner).name, {"journal_mode", "synchronous"});
    }
    return equal_ignoring_case(verb, "insert") && equal_ignoring_case(scanner.next(), "into") &&
           is_one_of(sql::unquoted(scanner.next()), {"sqlite_stat3", "sqlite_stat4"});
  };
  sql::StatementReader reader(sql);
  while (const auto statement = reader.next()) {
    if (!is_about_file(statement->text)) continue;
    std::ranges::replace_if(
        std::span(sql).subspan(statement->begin, statement->end - statement->begin),
        [](char c) { return c != '\n'; }, ' ');
  }
}

void end_comments_at_returns(std::string& sql) {
  if (sql.find('\r') == std::string::npos || sql.find('\n') != std::string::npos) return;
  std::size_t at = 0;
  const auto skip_to = [&](std::string_view end, std::size_t from) {
    const std::size_t found = sql.find(end, from);
    at = found == std::string::npos ? sql.size() : found + end.size();
  };
  while (at < sql.size()) {
    const std::string_view rest = std::string_view(sql).substr(at);
    if (rest.front() == '\'' || rest.front() == '"' || rest.front() == '`') {
      skip_to(rest.substr(0, 1), at + 1);  // a doubled quote begins another string
    } else if (rest.front() == '[') {
      skip_to("]", at);
    } else if (rest.starts_with("/*")) {
      skip_to("*/", at + 2);
    } else if (rest.starts_with("--")) {
      skip_to("\r", at);
      if (sql[at - 1] == '\r') sql[at - 1] = '\n';
    } else {
      at++;
    }
  }
}

}  // namespace rqlite::sqlite
