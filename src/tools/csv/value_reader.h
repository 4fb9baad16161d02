#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/csv/date_text.h"
#include "tools/csv/row_reader.h"

namespace rqlite::csv {

// What the values of a column should be.
enum class ValueKind : std::uint8_t { kAny, kNumber, kWholeNumber, kBoolean, kDate };

// Reads the fields of rows as values for the columns of a table.
class ValueReader {
 public:
  struct Format {
    std::vector<std::string> nulls = {};         // texts that stand for NULL
    bool has_quoted_nulls = false;               // also in quotes
    bool has_blanks_after_separators = false;    // which are not part of the values
    std::optional<char> decimal_separator = {};  // of numbers; none: as SQLite reads them
    std::optional<DateOrder> date_order = {};    // none: as SQLite reads them
  };

  explicit ValueReader(Format format) : format_(std::move(format)) {}

  struct Value {
    std::optional<std::string_view> text;  // nullopt: NULL
    bool fits = true;                      // whether it is of the column's kind
  };
  // The value is valid until the next call, and as long as the row. A missing field is NULL.
  Value read(const Row& row, std::size_t field, ValueKind kind);

 private:
  Value read_number_text(std::string_view text, bool is_whole);
  Value read_date_text(std::string_view text);

  const Format format_;
  std::string text_;  // that a value refers to
};

}  // namespace rqlite::csv
