#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite::output {

// A value of a row.
struct Cell {
  enum class Kind : std::uint8_t {
    kNull,
    kMissing,  // the row is shorter than the header
    kNumber,   // `text` is the number as in the JSON
    kBoolean,  // `text` is "true" or "false"
    kText,
    kBytes,  // `text` is a JSON list of numbers: "[1,2,3]"
  };
  Kind kind = Kind::kNull;
  std::string_view text;
  bool is_whole_real = false;  // the JSON had ".0" after `text`
};

// The text of a cell outside JSON, with `null` for NULL.
std::string text_of(const Cell& cell, std::string_view null);

// The result of a statement.
struct SqlResult {
  std::string error;      // empty: success
  int code = 0;           // of the error: SQLite's extended one, if the node tells it
  bool is_table = false;  // else only the counts below have a meaning
  std::vector<std::string> columns;
  std::vector<Cell> cells;  // of all rows, each with one cell per column
  std::string rows_affected = "0";
  std::string last_insert_id = "0";
  double seconds = 0;

  [[nodiscard]] std::size_t rows() const {
    return columns.empty() ? 0 : cells.size() / columns.size();
  }
  [[nodiscard]] std::span<const Cell> row(std::size_t row) const {
    return std::span(cells).subspan(row * columns.size(), columns.size());
  }
};

// The body of a response with results.
class SqlResponse {
 public:
  // kInvalid if `body` is not such a body.
  static Result<SqlResponse> parse(Bytes body);

  std::string error;  // of the request as a whole; empty: none
  std::vector<SqlResult> results;
  std::string transaction;  // its name, while it is open
  std::string session;      // of a script; empty: none
  bool is_undone = false;   // a script has run, and nothing of it is stored

 private:
  struct Memory;
  std::shared_ptr<Memory> memory_;  // that the cells refer to
};

}  // namespace rqlite::output
