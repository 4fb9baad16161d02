#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"

namespace rqlite::shell {

// Rows of a file as the body of a request to /db/execute: one INSERT with its values for each row.
// Nearly all have the same text, which the server prepares only once.
class InsertBatch {
 public:
  InsertBatch(const std::string& table, const std::vector<std::string>& columns);

  // Begins a row, whose place in the file is `line`. Its values follow, one for each column.
  void add_row(std::uint64_t line);
  void add_value(std::optional<std::string_view> value);
  // Remembers that the value that was added last is not of the kind of its column.
  void mark_value(std::string_view text);

  // Removes all rows.
  void clear();

  // Returns the request's body. Afterwards, only clear(), rows(), lines() and marks() may be
  // called.
  [[nodiscard]] Bytes take_body();

  [[nodiscard]] std::size_t rows() const { return lines_.size(); }
  [[nodiscard]] std::size_t bytes() const { return body_.size(); }
  // Where each row begins in the file.
  [[nodiscard]] const std::vector<std::uint64_t>& lines() const { return lines_; }

  struct Mark {
    std::size_t row;
    std::size_t column;
    std::string text;  // its beginning
  };
  [[nodiscard]] const std::vector<Mark>& marks() const { return marks_; }

 private:
  // The start of a row's statement, up to its values. These columns get their text as bytes.
  [[nodiscard]] Bytes start_with(const std::vector<std::size_t>& columns_as_bytes) const;

  std::string insert_;                         // up to the first parameter
  Bytes start_;                                // of most statements
  std::size_t row_begin_ = 0;                  // in `body_`
  std::vector<std::size_t> columns_as_bytes_;  // of the current row
  std::size_t columns_;
  std::size_t values_ = 0;  // of the current row
  Bytes body_;
  std::vector<std::uint64_t> lines_;
  std::vector<Mark> marks_;
};

}  // namespace rqlite::shell
