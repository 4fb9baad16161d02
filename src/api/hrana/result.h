#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/hrana/request.h"
#include "common/net/message.h"
#include "storage/command/result.h"
#include "storage/sqlite/error.h"

namespace rqlite::hrana {

struct Error {
  std::string message;
  std::string code;  // programs compare it: SQLITE_BUSY
};
// An error with the name of SQLite's primary code.
Error sqlite_error(std::string message, sqlite::ErrorCodes codes);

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
  std::int64_t last_insert_rowid = 0;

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

struct PipelineResult {
  std::optional<std::string> baton;  // nullopt: the stream is closed
  std::vector<RequestResult> results;
};

// The response to a body of this form.
net::Response response_of(const PipelineResult& result, Form form);
net::Response response_of(const Failure& failure);

}  // namespace rqlite::hrana
