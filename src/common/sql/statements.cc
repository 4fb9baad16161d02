#include "common/sql/statements.h"

#include <algorithm>

#include "common/base/text.h"

namespace rqlite::sql {
namespace {

// `scanner` is after the statement's first `word`.
bool creates_trigger(std::string_view word, Scanner scanner) {
  const auto take = [&](std::string_view wanted) {
    if (!equal_ignoring_case(word, wanted)) return false;
    word = scanner.next();
    return true;
  };
  if (take("explain") && take("query")) take("plan");
  if (!take("create")) return false;
  if (!take("temp")) take("temporary");
  return take("trigger");
}

}  // namespace

std::optional<StatementReader::Statement> StatementReader::next() {
  std::string_view word = scanner_.next();
  while (word == ";") word = scanner_.next();
  if (word.empty()) return std::nullopt;
  const auto begin = static_cast<std::size_t>(word.data() - sql_.data());
  if (creates_trigger(word, scanner_)) {
    skip_trigger();
  } else {
    scanner_.skip_statement();
  }
  const std::size_t end = scanner_.place();
  return Statement{sql_.substr(begin, end - begin), begin, end};
}

// Each statement in a trigger ends with a `;`, and the trigger ends with END and another `;`, as in
// sqlite3_complete().
void StatementReader::skip_trigger() {
  bool behind_statement = false;
  bool behind_end = false;
  for (std::string_view token = scanner_.next(); !token.empty(); token = scanner_.next()) {
    if (token == ";" && behind_end) return;
    behind_end = behind_statement && equal_ignoring_case(token, "end");
    behind_statement = token == ";";
  }
}

std::vector<std::string_view> split_statements(std::string_view sql) {
  std::vector<std::string_view> statements;
  StatementReader reader(sql);
  while (const auto next = reader.next()) statements.push_back(next->text);
  return statements;
}

std::uint32_t line_of_statement(std::string_view sql, std::size_t offset) {
  if (const auto next = StatementReader(sql.substr(offset)).next()) offset += next->begin;
  return static_cast<std::uint32_t>(std::ranges::count(sql.substr(0, offset), '\n')) + 1;
}

std::optional<std::string> temporary_object_of(std::string_view statement) {
  Scanner scanner(statement);
  if (!equal_ignoring_case(scanner.next(), "create")) return std::nullopt;
  std::string_view word = scanner.next();
  const bool says_so = equal_ignoring_case(word, "temp") || equal_ignoring_case(word, "temporary");
  if (says_so || equal_ignoring_case(word, "virtual")) scanner.next();
  word = scanner.next();
  if (equal_ignoring_case(word, "if")) {
    scanner.next();  // NOT
    scanner.next();  // EXISTS
    word = scanner.next();
  }
  if (equal_ignoring_case(unquoted(word), "temp") && scanner.next() == ".") {
    return unquoted(scanner.next());
  }
  return says_so ? std::optional(unquoted(word)) : std::nullopt;
}

}  // namespace rqlite::sql
