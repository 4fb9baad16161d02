#include "common/sql/nesting.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/text.h"
#include "common/sql/scanner.h"

namespace rqlite::sql {

std::optional<std::string> savepoint_in(std::string_view statement, Control control) {
  Scanner scanner(statement);
  std::string_view word = scanner.next();
  while (control == Control::kRollbackTo && !equal_ignoring_case(word, "to")) word = scanner.next();
  word = scanner.next();
  if (control != Control::kSavepoint && equal_ignoring_case(word, "savepoint")) {
    word = scanner.next();
  }
  const std::string_view end = scanner.next();
  if (word.empty() || word == ";" || (!end.empty() && end != ";")) return std::nullopt;
  return to_lower(unquoted(word));
}

Control Nesting::add(std::string_view statement) {
  const Control control = control_of(statement);
  if (control == Control::kBegin || control == Control::kBeginReadOnly) {
    has_begun_ = has_begun_ || savepoints_.empty();
  } else if (control == Control::kCommit || control == Control::kRollback) {
    *this = {};
  } else if (control != Control::kNone) {
    std::optional<std::string> name = savepoint_in(statement, control);
    if (!name) return control;
    if (control == Control::kSavepoint) {
      savepoints_.push_back(*std::move(name));
    } else if (const auto found = std::find(savepoints_.rbegin(), savepoints_.rend(), *name);
               found != savepoints_.rend()) {
      savepoints_.erase(found.base() - (control == Control::kRelease ? 1 : 0), savepoints_.end());
    }
  }
  return control;
}

}  // namespace rqlite::sql
