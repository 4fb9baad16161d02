#include "services/undo/plan/trigger_text.h"

#include <array>
#include <utility>

#include "common/base/text.h"
#include "common/sql/scanner.h"

namespace rqlite::undo {
namespace {

// The table that a statement of a trigger writes to; empty for a SELECT. It cannot begin with WITH.
std::string target_of(std::string_view statement) {
  sql::Scanner scanner(statement);
  const std::string_view verb = scanner.next();
  if (!is_one_of(verb, {"insert", "replace", "update", "delete"})) return "";
  std::string_view name = scanner.next();
  if (equal_ignoring_case(name, "or") && !scanner.next().empty()) name = scanner.next();
  if (!equal_ignoring_case(verb, "update")) name = scanner.next();  // after INTO or FROM
  return to_lower(sql::unquoted(name));
}

}  // namespace

// SQLite stores "CREATE TRIGGER <name> <time> <event> … BEGIN <statements> END".
TriggerText::TriggerText(const Object& trigger) {
  const std::string_view text = trigger.sql;
  sql::Scanner scanner(text);
  for (int i = 0; i < 3; i++) scanner.next();
  for (auto word = scanner.next(); !word.empty() && head_.empty(); word = scanner.next()) {
    if (event_.empty()) {
      is_after_ |= equal_ignoring_case(word, "after");
      if (is_one_of(word, {"insert", "update", "delete"})) event_ = to_lower(word);
    } else if (equal_ignoring_case(word, "begin") &&  // which may also be the name of a column
               is_one_of(sql::Scanner(scanner).next(),
                         {"insert", "replace", "update", "delete", "select", "values", "with"})) {
      head_ = text.substr(0, scanner.place());
    }
  }
  for (std::size_t begin = head_.size(); scanner.skip_statement(); begin = scanner.place()) {
    statements_.push_back(text.substr(begin, scanner.place() - begin));
  }
}

std::string TriggerText::only_for(const Names& tables) const {
  std::string body;
  bool writes = false;
  for (const std::string_view each : statements_) {
    const std::string target = target_of(each);
    const bool is_wanted = tables.contains(target);
    // SELECT RAISE(IGNORE) keeps a row from the later statements. Before a change, it would also
    // keep the undo from the row.
    if (is_wanted || (is_after_ && target.empty() && mentions(each, "ignore"))) body += each;
    writes |= is_wanted;
  }
  return writes ? std::string(head_) + body + " END" : "";
}

bool TriggerText::only_copies_to(const std::string& table) const {
  const std::string text = only_for({table});
  if (mentions(head_, "when")) return false;
  // INSERT … VALUES (new.a, 'b'); or DELETE … WHERE rowid = old.a; or UPDATE … SET a = new.a …
  sql::Scanner scanner(std::string_view(text).substr(head_.size()));
  std::string_view last;
  for (auto word = scanner.next(); !word.empty(); last = std::exchange(word, scanner.next())) {
    if (is_one_of(word, {"coalesce", "ifnull"})) {
      // Only (new.a, '') gives the terms of the column.
      std::array<std::string_view, 7> call;
      for (std::string_view& each : call) each = scanner.next();
      if (call[2] != "." || call[4] != "," || call[5] != "''" || call[6] != ")") return false;
    }
    const bool is_operator = word.size() == 1 && !sql::is_word_character(word[0]) &&
                             !is_one_of(word, {"(", ")", ",", ".", ";", "="});
    const bool is_call = word == "(" && !equal_ignoring_case(last, "values") &&
                         to_lower(sql::unquoted(last)) != table;
    if (is_operator || is_call || is_one_of(word, {"select", "case", "and", "or"})) return false;
  }
  return true;
}

}  // namespace rqlite::undo
