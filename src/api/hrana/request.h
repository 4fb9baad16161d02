#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "storage/sqlite/statement.h"

namespace rqlite::hrana {

// The requests of Hrana, as their JSON has them.

struct Argument {
  std::string name = {};  // empty: by position
  sqlite::ValueType type = sqlite::ValueType::kNull;
  std::int64_t integer = 0;
  double real = 0;
  Bytes bytes = {};

  [[nodiscard]] sqlite::ValueView view() const { return {type, integer, real, bytes}; }
};

// SQL, or the number of a text that the stream has stored. A valid request has one of the two.
struct Text {
  std::optional<std::string> sql;
  std::optional<std::int64_t> id;
};

struct Statement {
  Text text;
  std::vector<Argument> arguments = {};
  bool wants_rows = true;
};

struct Condition {
  enum class Kind { kOk, kError, kNot, kAnd, kOr, kIsAutocommit };
  Kind kind = Kind::kAnd;
  std::uint64_t step = 0;                // kOk, kError
  std::vector<Condition> operands = {};  // kNot has one
};

struct Step {
  Statement statement;
  Condition condition = {};  // by default true
};

struct Request {
  enum class Type {
    kExecute,
    kBatch,
    kSequence,
    kDescribe,
    kStoreSql,
    kCloseSql,
    kGetAutocommit,
    kClose
  };
  Type type = Type::kClose;
  Text text = {};
  std::vector<Step> steps = {};  // kExecute has one
};
// As the protocol spells it.
std::string_view name_of(Request::Type type);

struct Pipeline {
  std::optional<std::string> baton;  // nullopt: a new stream
  std::vector<Request> requests;
};

// The form of a body. All but kPipeline become a pipeline with one request.
enum class Form {
  kPipeline,
  kCursor,      // a batch, whose results are lines
  kExecute,     // version 1, which has no streams
  kBatch,       // likewise
  kStatements,  // libSQL's first API, which is no Hrana: a batch from BEGIN to COMMIT
};

// Ignores unknown fields, and takes null for an absent one. Otherwise kInvalid, with the reason.
// May change the capacity of `body`.
Result<Pipeline> parse(Bytes& body, Form form);

// What a client sends over a WebSocket.
struct Message {
  enum class Type {
    kOpenStream,
    kCloseStream,
    kOpenCursor,  // `request` is its batch
    kFetchCursor,
    kCloseCursor,
    kRequest,  // any other, which HTTP has too
    kHello,
  };
  Type type = Type::kHello;
  std::optional<std::string> token = std::nullopt;  // kHello
  std::int64_t request_id = 0;
  std::int64_t stream_id = 0;
  std::int64_t cursor_id = 0;
  std::uint64_t max_count = 0;  // kFetchCursor
  Request request = {};
};
// The type of its request, as the protocol spells it. Precondition: it is no hello.
std::string_view name_of(const Message& message);

// As parse().
Result<Message> parse_message(Bytes& text);

}  // namespace rqlite::hrana
