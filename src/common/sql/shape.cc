#include "common/sql/shape.h"

#include <array>
#include <cstddef>
#include <utility>

#include "common/base/text.h"
#include "common/sql/pragma.h"

namespace rqlite::sql {

namespace {

// Moves `scanner` past the first word.
Keyword read_keyword(Scanner& scanner) {
  std::string_view word = scanner.next();
  while (word == ";") word = scanner.next();  // SQLite skips leading empty statements
  if (word.empty()) return Keyword::kNone;
  const Keyword keyword = keyword_of(word);
  if (keyword == Keyword::kVacuum && vacuums_into(scanner)) return Keyword::kVacuumInto;
  if (keyword == Keyword::kPragma && equal_ignoring_case(read_pragma(scanner).name, "optimize")) {
    return Keyword::kOptimize;
  }
  return keyword;
}

}  // namespace

Keyword keyword_of(std::string_view word) {
  static constexpr std::array<std::pair<std::string_view, Keyword>, 16> kKeywords{{
      {"begin", Keyword::kBegin},
      {"commit", Keyword::kCommit},
      {"end", Keyword::kCommit},
      {"rollback", Keyword::kRollback},
      {"savepoint", Keyword::kSavepoint},
      {"release", Keyword::kRelease},
      {"pragma", Keyword::kPragma},
      {"attach", Keyword::kAttach},
      {"detach", Keyword::kDetach},
      {"vacuum", Keyword::kVacuum},
      {"explain", Keyword::kExplain},
      {"create", Keyword::kDefinition},
      {"drop", Keyword::kDefinition},
      {"alter", Keyword::kDefinition},
      {"reindex", Keyword::kDefinition},
      {"analyze", Keyword::kDefinition},
  }};
  for (const auto& [text, keyword] : kKeywords) {
    if (equal_ignoring_case(word, text)) return keyword;
  }
  return Keyword::kOther;
}

Keyword first_keyword(std::string_view sql) {
  Scanner scanner(sql);
  return read_keyword(scanner);
}

Shape shape_of(std::string_view sql) {
  Scanner scanner(sql);
  Shape shape{read_keyword(scanner), true};
  if (shape.first == Keyword::kNone) return {};
  // Most texts have no `;` at all, which is fast to check.
  if (sql.find(';') == std::string_view::npos) return shape;
  if (scanner.skip_statement()) shape.single = scanner.only_white_space_left();
  return shape;
}

std::string_view without_empty_end(std::string_view sql) {
  // Most texts have no `;`, or nothing after it.
  const std::size_t first = sql.find(';');
  if (first == std::string_view::npos) return sql;
  const std::string_view behind = sql.substr(first + 1);
  if (behind.find(';') == std::string_view::npos && behind.find("--") == std::string_view::npos &&
      behind.find("/*") == std::string_view::npos) {
    return sql;
  }
  Scanner scanner(sql);
  std::size_t end = 0;  // after the last statement's `;`, if it has one
  bool in_statement = false;
  for (std::string_view token = scanner.next(); !token.empty(); token = scanner.next()) {
    if (token != ";") {
      in_statement = true;
    } else if (std::exchange(in_statement, false)) {
      end = scanner.place();
    }
  }
  return in_statement || end == 0 ? sql : sql.substr(0, end);
}

std::optional<std::string> vacuums_into(Scanner scanner) {
  std::string_view token = scanner.next();
  if (!equal_ignoring_case(token, "into")) token = scanner.next();  // after a schema name
  if (!equal_ignoring_case(token, "into")) return std::nullopt;
  const std::string_view path = scanner.next();
  const std::string_view end = scanner.next();
  const bool is_plain = path.starts_with('\'') && (end.empty() || end == ";");
  return is_plain ? unquoted(path) : "";
}

}  // namespace rqlite::sql
