#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "storage/sqlite/changes/change_report.h"
#include "storage/sqlite/error.h"
#include "storage/sqlite/statement.h"

namespace rqlite::command {

// The rows of one statement, with their values packed one after the other:
//
//   1 byte of sqlite::ValueType, then INTEGER and REAL: 8 bytes, TEXT and BLOB: 4 bytes of length
//   and the bytes, NULL: nothing
struct Rows {
  std::vector<std::string> columns;
  std::vector<std::string> types;  // as clients see them: declared, or derived from the first row
  Bytes values;
  std::uint64_t count = 0;

  // Returns false, and changes nothing, if there is no memory for the value.
  [[nodiscard]] bool add(const sqlite::ValueView& value);
  // An upper bound for the size of `values` after add().
  [[nodiscard]] std::size_t size_with(const sqlite::ValueView& value) const {
    constexpr std::size_t kHeaderBytesMax = 9;
    return values.size() + kHeaderBytesMax + value.bytes.size();
  }
  // The size of the buffer that add() would allocate; 0 if it needs none.
  [[nodiscard]] std::size_t allocation_for(const sqlite::ValueView& value) const {
    const std::size_t size = size_with(value);
    return size > values.capacity() ? std::max(size, 2 * values.capacity()) : 0;
  }
  // Their memory, with names and types. All members count it alike.
  [[nodiscard]] std::uint64_t bytes() const;
};

// Reads packed values in order.
class ValuesReader {
 public:
  explicit ValuesReader(BytesView values) : values_(values) {}

  [[nodiscard]] bool has_next() const { return !values_.empty(); }
  // Precondition: has_next(). The view is valid as long as the packed bytes.
  sqlite::ValueView next();

 private:
  BytesView values_;
};

// The result of one statement: an error, rows, or the counters of a write. Only a failed read has
// both an error and `rows`, which are then empty.
struct StatementResult {
  std::int64_t last_insert_id = 0;
  std::int64_t rows_affected = 0;
  double seconds = 0;  // 0 if not requested
  std::string error;
  sqlite::ErrorCodes codes = {};  // of `error`
  // The error is specific to this node (for example, VACUUM INTO a file that it cannot write), so
  // it is not part of what members store about the request.
  bool is_local = false;
  // In a text of several statements: the line on which the failed one begins, from 1; 0: unknown.
  // It is neither stored nor sent to other members.
  std::uint32_t error_line = 0;
  std::unique_ptr<Rows> rows = nullptr;

  // Of the error and the rows.
  [[nodiscard]] std::uint64_t bytes() const { return error.size() + (rows ? rows->bytes() : 0); }
};

// The result of one request. If `error` is set, the whole request failed and has no statements.
struct RequestResult {
  // How an idempotency key affected the request: it was executed (kFirst), an identical earlier
  // request gave this result (kReplayed), or another request had used the key and this one was
  // refused (kReused).
  enum class Key : std::uint8_t { kFirst, kReplayed, kReused };

  std::vector<StatementResult> statements;
  std::string error;
  Key key = Key::kFirst;
  // With `error`, of a replayed request: the first statement, from 0, that gave another result.
  // Their number if it was the commit.
  std::optional<std::uint64_t> conflict = std::nullopt;
  // Of a script: its session afterwards, as text (session.h).
  std::string session = {};
  // From level 4 on, with `error`, if the results of a queued request were too large to keep: how
  // many statements succeeded, how many failed after them, and so on in turn.
  std::vector<std::uint64_t> runs = {};
  // From level 4 on, with `error`: the log has only a placeholder for the request. It has never
  // run, and its idempotency key is unused.
  bool is_refused = false;
  // From level 4 on: a failed statement may have kept some of its changes.
  bool has_partial_statement = false;
  // From level 6 on, with `error`: the request has run, but nothing of it is stored.
  bool is_rolled_back = false;
  // From level 5 on: the entry that has run the request, if that is not the one with which the
  // result arrives; otherwise 0. encode_result() omits it.
  std::uint64_t index = 0;
  // Of a branch's large result: its share of the node's memory, which lasts as long as the rows.
  std::shared_ptr<const void> memory = nullptr;
  // Of a tool's script that is stored; otherwise null. encode_result() omits it.
  std::unique_ptr<sqlite::ChangeReport> changes = nullptr;

  // Whether the request and all its statements succeeded.
  [[nodiscard]] bool ok() const;
  // Of the request, or else of its statements; empty if there is none.
  [[nodiscard]] BytesView first_error() const;
  // Whether it is a part of a script that has run, and was undone with its commits.
  [[nodiscard]] bool is_undone() const { return !error.empty() && !session.empty(); }
  // Whether it has succeeded earlier, and `error` only says that its results are gone.
  [[nodiscard]] bool has_lost_results() const;
  // Whether it takes so long to format that other clients must not wait for it.
  [[nodiscard]] bool is_large() const;
  // Whether it failed on all members.
  [[nodiscard]] bool failed_everywhere() const;
};

// The errors of a request that was sent again, and may well have succeeded the first time.
inline constexpr BytesView kOutcomeNotKept =
    "executed before; what came of it is not kept any more";
inline constexpr BytesView kResultsNotKept = "executed before; its results were too large to keep";

// Encodes a result for storage, in protobuf encoding. Omits `seconds` and `key`, and local errors
// unless `local_errors`, so that all members store the same.
Bytes encode_result(const RequestResult& result, bool local_errors = true);
// Returns nullopt if `encoded` is not a result.
std::optional<RequestResult> decode_result(BytesView encoded);

}  // namespace rqlite::command
