#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "storage/sqlite/statement.h"

namespace rqlite::results {

// Writes the rows of one result as CSV: a header, commas and quotes as in RFC 4180, and LF.
//
// NULL is an empty field, and the empty string is "". A real number has a point or an exponent, or
// is Inf or -Inf. A BLOB is \x and its bytes in hexadecimal.
//
// Not thread-safe.
class ResultsCsv {
 public:
  // What becomes of a string that a spreadsheet would run as a formula, with or without quotes.
  enum class Formulas : std::uint8_t { kGetApostrophe, kStayUnchanged };
  explicit ResultsCsv(Formulas formulas) : formulas_(formulas) {}

  void add_header(std::span<const std::string> names);
  void add_row(std::span<const sqlite::ValueView> values);

  // The bytes that wait for take().
  [[nodiscard]] std::size_t size() const { return csv_.size(); }
  Bytes take();

 private:
  void add_text(std::string_view text);

  Formulas formulas_;
  Bytes csv_;
};

}  // namespace rqlite::results
