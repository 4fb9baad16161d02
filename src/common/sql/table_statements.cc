#include "common/sql/table_statements.h"

#include <initializer_list>
#include <utility>

#include "common/base/text.h"
#include "common/sql/scanner.h"

namespace rqlite::sql {
namespace {

// Moves `scanner` past these words if they come next.
bool take_words(Scanner& scanner, std::initializer_list<std::string_view> words) {
  Scanner ahead = scanner;
  for (const std::string_view word : words) {
    if (!equal_ignoring_case(ahead.next(), word)) return false;
  }
  scanner = ahead;
  return true;
}

TableName take_table(Scanner& scanner) {
  std::string first = to_lower(unquoted(scanner.next()));
  if (!take_words(scanner, {"."})) return {"", std::move(first)};
  return {std::move(first), to_lower(unquoted(scanner.next()))};
}

// Moves `scanner` past the words that come before the table which a statement fills.
bool take_verb(Scanner& scanner) {
  if (take_words(scanner, {"create"})) {
    if (!take_words(scanner, {"temp"})) take_words(scanner, {"temporary"});
    if (!take_words(scanner, {"table"})) return false;
    take_words(scanner, {"if", "not", "exists"});
    return true;
  }
  if (take_words(scanner, {"replace", "into"})) return true;
  if (!take_words(scanner, {"insert"}) && !take_words(scanner, {"update"})) return false;
  if (take_words(scanner, {"or"})) scanner.next();
  take_words(scanner, {"into"});
  return true;
}

bool is_name(std::string_view token) {
  if (token.empty() || (token.front() >= '0' && token.front() <= '9')) return false;
  return is_word_character(token.front()) || token.front() == '"' || token.front() == '`' ||
         token.front() == '[';
}

}  // namespace

std::optional<TableName> table_dropped_by(std::string_view statement) {
  Scanner scanner(statement);
  if (!take_words(scanner, {"drop", "table"})) return std::nullopt;
  take_words(scanner, {"if", "exists"});
  return take_table(scanner);
}

std::optional<TableRename> table_rename_by(std::string_view statement) {
  Scanner scanner(statement);
  if (!take_words(scanner, {"alter", "table"})) return std::nullopt;
  std::string from = take_table(scanner).name;
  if (!take_words(scanner, {"rename", "to"})) return std::nullopt;
  return TableRename{std::move(from), take_table(scanner).name};
}

std::set<std::string> tables_read_by(std::string_view text) {
  Scanner scanner(text);
  std::set<std::string> names;
  for (std::string_view token = scanner.next(); !token.empty(); token = scanner.next()) {
    const bool begins_tables = is_one_of(token, {"from", "join"});
    const bool may_list_tables = !names.empty() && (token == "," || token == "(");
    if (!begins_tables && !may_list_tables) continue;
    Scanner ahead = scanner;
    if (begins_tables || is_name(Scanner(ahead).next())) names.insert(take_table(ahead).name);
  }
  return names;
}

std::optional<NewTable> table_created_by(std::string_view statement) {
  Scanner scanner(statement);
  if (!take_words(scanner, {"create", "table"})) return std::nullopt;
  const bool may_exist = take_words(scanner, {"if", "not", "exists"});
  return NewTable{take_table(scanner).name, may_exist};
}

std::optional<RowCopy> row_copy_by(std::string_view statement) {
  Scanner scanner(statement);
  RowCopy copy;
  const auto take_target = [&] {
    copy.is_update = equal_ignoring_case(Scanner(scanner).next(), "update");
    if (take_verb(scanner)) copy.target = take_table(scanner).name;
  };
  if (take_words(scanner, {"with"})) {
    // The verb follows the parenthesis that closes the last query.
    for (std::string_view token = scanner.next(); !token.empty() && copy.target.empty();
         token = scanner.next()) {
      if (token == ")") take_target();
    }
  } else {
    take_target();
  }
  if (copy.target.empty()) return std::nullopt;
  copy.sources = tables_read_by(statement);
  copy.sources.erase(copy.target);
  if (copy.sources.empty()) return std::nullopt;
  return copy;
}

}  // namespace rqlite::sql
