#include "services/undo/trigger_text.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "common/sql/shape.h"
#include "common/sql/statements.h"

namespace rqlite::undo {
namespace {

// Returns the name at the scanner's place, without its schema or a conflict clause before it.
std::string take_target(sql::Scanner scanner) {
  std::string_view name = scanner.next();
  if (equal_ignoring_case(name, "or") && !scanner.next().empty()) name = scanner.next();
  if (scanner.next() == ".") name = scanner.next();
  return to_lower(sql::unquoted(name));
}

}  // namespace

Names targets_of(std::string_view sql) {
  Names targets;
  for (const std::string_view statement : sql::split_statements(sql)) {
    if (sql::first_keyword(statement) != sql::Keyword::kOther) continue;
    sql::Scanner scanner(statement);
    std::string_view last;
    for (auto word = scanner.next(); !word.empty(); last = std::exchange(word, scanner.next())) {
      if (is_one_of(word, {"into", "update"}) ||
          (equal_ignoring_case(last, "delete") && equal_ignoring_case(word, "from"))) {
        targets.insert(take_target(scanner));
      }
    }
  }
  return targets;
}

// SQLite stores "CREATE TRIGGER <name> <time> <event> … BEGIN <statements> END".
TriggerText::TriggerText(const Object& trigger) : trigger_(&trigger) {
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
    const Names targets = targets_of(each);
    const bool is_wanted = std::ranges::find_first_of(targets, tables) != targets.end();
    // SELECT RAISE(IGNORE) keeps a row from the later statements. Before a change, it would also
    // keep the undo from the row.
    if (is_wanted || (is_after_ && targets.empty() && mentions(each, "ignore"))) body += each;
    writes |= is_wanted;
  }
  return writes ? std::string(head_) + body + " END" : "";
}

}  // namespace rqlite::undo
