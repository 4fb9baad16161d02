#include "api/hrana/result.h"

#include <array>
#include <string_view>

#include "storage/command/error_hint.h"

namespace rqlite::hrana {
namespace {

// By SQLite's primary result codes.
constexpr std::array<std::string_view, 27> kCodeNames{
    "ERROR",    "ERROR",    "INTERNAL",  "PERM",   "ABORT",   "BUSY",       "LOCKED",
    "NOMEM",    "READONLY", "INTERRUPT", "IOERR",  "CORRUPT", "NOTFOUND",   "FULL",
    "CANTOPEN", "PROTOCOL", "EMPTY",     "SCHEMA", "TOOBIG",  "CONSTRAINT", "MISMATCH",
    "MISUSE",   "NOLFS",    "AUTH",      "FORMAT", "RANGE",   "NOTADB"};

}  // namespace

Error sqlite_error(std::string message, sqlite::ErrorCodes codes) {
  const auto primary = static_cast<std::size_t>(codes.extended & 0xff);
  return {std::move(message),
          "SQLITE_" + std::string(kCodeNames[primary < kCodeNames.size() ? primary : 0])};
}

Error statement_error(const std::string& text, sqlite::ErrorCodes codes) {
  return sqlite_error("SQLite error: " + command::with_hint(text), codes);
}

Error protocol_error(std::string message) { return {std::move(message), "PROTO_ERROR"}; }

Error unauthorized() {
  return {"the token must be user:password of a user who may query", "UNAUTHORIZED"};
}

Error error_of(const Status& why) {
  switch (why.code()) {
    case Code::kUnknown:
      return {"the write may or may not be stored: " + why.text(), kUnknownOutcome};
    case Code::kFull:
      return sqlite_error("database is locked: " + why.text(), sqlite::kBusyError);
    case Code::kDiskFull:
      return {why.text(), "SQLITE_FULL"};
    case Code::kTooLarge:
      return {why.text(), "RESPONSE_TOO_LARGE"};
    case Code::kOk:
    case Code::kInvalid:
    case Code::kDeadline:
      return sqlite_error(why.text(), {});
    case Code::kNotLeader:
    case Code::kNoLeader:
    case Code::kUnavailable:
    case Code::kFailed:
    case Code::kSuperseded:
    case Code::kDenied:
      break;
  }
  return {why.text(), kUnavailable};
}

}  // namespace rqlite::hrana
