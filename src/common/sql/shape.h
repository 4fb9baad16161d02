#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/sql/scanner.h"

namespace rqlite::sql {

// The statement type, from its leading keywords alone. control_of() in control.h also checks the
// syntax of transaction statements.
enum class Keyword {
  kNone,  // an empty statement: whitespace and comments only
  kBegin,
  kCommit,  // and END
  kRollback,
  kSavepoint,
  kRelease,
  kPragma,
  kOptimize,  // PRAGMA optimize
  kAttach,
  kDetach,
  kVacuum,
  kVacuumInto,  // into another file
  kExplain,
  kDefinition,  // CREATE, DROP, ALTER, REINDEX or ANALYZE
  kOther,
};

// Looks up a single keyword, so it never returns kOptimize or kVacuumInto.
Keyword keyword_of(std::string_view word);
// The kind of the first statement of `sql`. Reads only its first words.
Keyword first_keyword(std::string_view sql);

struct Shape {
  Keyword first = Keyword::kNone;
  // At most one statement, followed only by white space: a comment after its `;` counts as an empty
  // statement, whose result is that of the text. If a `;` is not a separator (in the body of a
  // trigger), this may be false for a single statement. It is never true for several.
  bool single = true;
};

Shape shape_of(std::string_view sql);

// Returns `sql` without the comments and empty statements after its last statement, which would
// count as statements with an empty result.
std::string_view without_empty_end(std::string_view sql);

// The file that VACUUM INTO writes, or empty if the statement does not end with it as a plain
// string; nullopt for another VACUUM. `scanner` is after the word VACUUM.
std::optional<std::string> vacuums_into(Scanner scanner);

}  // namespace rqlite::sql
