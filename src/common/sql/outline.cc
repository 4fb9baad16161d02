#include "common/sql/outline.h"

#include <algorithm>
#include <functional>
#include <set>

#include "common/base/text.h"
#include "common/sql/control.h"
#include "common/sql/scanner.h"
#include "common/sql/statements.h"

namespace rqlite::sql {
namespace {

// Outside parentheses, only AS, a comma or the verb follows a `)` of the WITH clause.
std::string_view verb_after_with(Scanner& scanner) {
  std::size_t depth = 0;
  std::string_view previous;
  for (std::string_view token = scanner.next(); !token.empty(); token = scanner.next()) {
    if (depth == 0 && previous == ")" && token != "," && !equal_ignoring_case(token, "as")) {
      return token;
    }
    if (token == "(") depth++;
    if (token == ")" && depth > 0) depth--;
    previous = token;
  }
  return {};
}

}  // namespace

Verb verb_of(std::string_view statement) {
  Scanner scanner(statement);
  std::string_view word = scanner.next();
  if (equal_ignoring_case(word, "with")) word = verb_after_with(scanner);
  const auto is = [word](std::string_view verb) { return equal_ignoring_case(word, verb); };
  if (is("select") || is("values")) return Verb::kSelect;
  if (is("insert") || is("replace")) return Verb::kInsert;
  if (is("update")) return Verb::kUpdate;
  return is("delete") ? Verb::kDelete : Verb::kOther;
}

bool only_selects(std::string_view sql) {
  StatementReader reader(sql);
  while (const auto next = reader.next()) {
    if (verb_of(next->text) != Verb::kSelect && !begins_or_ends_transaction(next->text))
      return false;
  }
  return true;
}

bool only_deletes(std::string_view sql) {
  return std::ranges::all_of(split_statements(sql), [](std::string_view statement) {
    const Verb verb = verb_of(statement);
    return verb == Verb::kDelete || verb == Verb::kSelect ||
           is_one_of(Scanner(statement).next(), {"drop", "begin", "commit", "end"});
  });
}

ParameterNumbers parameters_of(std::string_view statement) {
  ParameterNumbers numbers;
  std::set<std::string_view> names;
  Scanner scanner(statement);
  for (std::string_view token = scanner.next(); !token.empty(); token = scanner.next()) {
    if (token == "?") {
      const std::string_view rest = statement.substr(scanner.place());
      const std::string_view digits = rest.substr(0, rest.find_first_not_of("0123456789"));
      if (digits.empty()) numbers.last_anonymous = ++numbers.highest;
      numbers.highest = std::max<std::size_t>(numbers.highest, to_number(digits).value_or(0));
    } else if (token.size() > 1 &&
               std::string_view(":@$#").find(token[0]) != std::string_view::npos) {
      if (names.insert(token).second) numbers.highest++;
    }
  }
  return numbers;
}

std::size_t hash_without_literals(std::string_view sql, std::size_t tokens_max) {
  std::size_t hash = 0;
  Scanner scanner(sql);
  for (std::string_view token = scanner.next(); !token.empty(); token = scanner.next()) {
    const char first = token.front();
    // The sign and the point of a number are tokens of their own.
    if (first == '\'' || first == '-' || first == '.' || (first >= '0' && first <= '9')) continue;
    hash = 31 * hash + std::hash<std::string_view>()(token);
    if (--tokens_max == 0) break;
  }
  return hash;
}

bool begins_immediately(std::string_view statement) {
  Scanner scanner(statement);
  scanner.next();
  return is_one_of(scanner.next(), {"immediate", "exclusive"});
}

}  // namespace rqlite::sql
