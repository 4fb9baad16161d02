#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/hrana/request.h"
#include "common/base/status.h"
#include "storage/command/result.h"
#include "storage/sqlite/error.h"

namespace rqlite::hrana {

struct Error {
  std::string message;
  std::string code;  // programs compare it: SQLITE_BUSY
};
// An error with the name of SQLite's primary code.
Error sqlite_error(std::string message, sqlite::ErrorCodes codes);
// The same in SQLite's words, and with libSQL's prefix, because programs look for both.
Error statement_error(const std::string& text, sqlite::ErrorCodes codes = sqlite::kGenericError);
Error protocol_error(std::string message);
Error unauthorized();
// For a request that has no results.
Error error_of(const Status& why);

inline constexpr const char* kUnknownOutcome = "OUTCOME_UNKNOWN";
inline constexpr const char* kUnavailable = "SERVER_UNAVAILABLE";
inline constexpr const char* kStreamExpired = "STREAM_EXPIRED";
inline constexpr const char* kAborted = "TRANSACTION_ABORTED";

// An error that ends the stream, and is the response in place of all results.
struct Failure {
  int status = 400;
  Error error;
};

struct StepResult {
  bool has_run = false;
  std::optional<Error> error = std::nullopt;
  std::unique_ptr<command::Rows> rows = nullptr;
  std::int64_t rows_affected = 0;
  // Only after an INSERT: clients with a stream for each statement remember any other value too.
  std::optional<std::int64_t> last_insert_rowid = std::nullopt;
  std::int64_t rows_returned = 0;  // also if the client wants none
  double seconds = 0;

  static StepResult failed(Error why) { return {true, std::move(why)}; }
  [[nodiscard]] bool ok() const { return has_run && !error; }
};

struct RequestResult {
  Request::Type type = Request::Type::kClose;
  std::optional<Error> error = std::nullopt;
  std::vector<StepResult> steps = {};  // kExecute and kDescribe have one
  bool is_autocommit = false;          // kGetAutocommit
  bool is_explain = false;             // kDescribe
};

}  // namespace rqlite::hrana
