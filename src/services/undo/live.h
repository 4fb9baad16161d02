#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "storage/command/result.h"
#include "storage/sqlite/connection.h"

namespace rqlite::undo {

struct Statement {
  std::string sql;
  command::Rows parameters = {};  // only their `values`
};

// The database that an undo changes. Its methods block.
class Live {
 public:
  virtual ~Live() = default;

  // A connection that cannot change the database, but can have temporary tables. It serves one
  // undo.
  virtual sqlite::Connection& reader() = 0;

  // Announces the disk space that the writes will take. kDiskFull: that would shorten history.
  virtual Status claim_space(std::uint64_t bytes) = 0;

  // Makes other writes wait, and returns when all earlier ones are applied. They go on after the
  // next write(), or after release_writes().
  virtual Status hold_writes() = 0;
  virtual void release_writes() = 0;

  struct Written {
    std::uint64_t index = 0;  // of the log entry
    std::int64_t value = 0;   // of the last statement that has returned one
  };
  // Runs the statements as one transaction, with foreign keys off, at most once. kInvalid: one of
  // them has failed. kUnknown: it may have been committed, or still be. Other errors: it has not.
  virtual Result<Written> write(const std::vector<Statement>& statements) = 0;
  // The same, but does not wait, and also works after a cancellation.
  virtual void clean_up(const std::vector<Statement>& statements) = 0;
};

// The outcome of a write that only prepares an undo. Even if it is unknown, no user's row changes.
inline Status status_of_preparation(const Status& status) {
  return status.code() == Code::kUnknown ? Status(Code::kUnavailable, status.text()) : status;
}

}  // namespace rqlite::undo
