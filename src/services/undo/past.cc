#include "services/undo/past.h"

#include "common/base/text.h"
#include "common/sql/scanner.h"

namespace rqlite::undo {

bool may_delete(std::string_view text) {
  return mentions(text, "delete") || mentions(text, "drop") || mentions(text, "replace");
}

void add_insert_targets(std::string_view text, Names& tables) {
  sql::Scanner scanner(text);
  for (auto token = scanner.next(); !token.empty(); token = scanner.next()) {
    // RENAME TO also brings other rows under a name.
    if (!equal_ignoring_case(token, "into") && !equal_ignoring_case(token, "to")) continue;
    std::string_view name = scanner.next();
    if (scanner.next() == ".") name = scanner.next();
    tables.insert(to_lower(sql::unquoted(name)));
  }
}

}  // namespace rqlite::undo
