#pragma once

#include <string_view>

namespace rqlite::sql {

// What a statement does to its connection's transaction.
enum class Control {
  kNone,           // nothing; also if it begins like one of the others, but has a syntax error
  kBegin,          // deferred, immediate or exclusive
  kBeginReadOnly,  // libSQL's BEGIN READONLY
  kCommit,
  kRollback,
  kSavepoint,
  kRelease,
  kRollbackTo,
};

// Precondition: `statement` is at most one.
Control control_of(std::string_view statement);

// Whether a statement of `sql` is BEGIN, COMMIT or a ROLLBACK of the whole transaction.
bool begins_or_ends_transaction(std::string_view sql);

}  // namespace rqlite::sql
