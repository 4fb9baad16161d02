#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/csv/column_type.h"

namespace rqlite::shell {

// Finds the types of a new table's columns, and what a user should know about them.
class TypeSurvey {
 public:
  // `separator` is that of the fields, and `decimal` the value of --decimal.
  TypeSurvey(std::size_t columns, char separator, std::optional<char> decimal);

  // For each value that is not NULL, in the order of the file.
  void add(std::size_t column, std::string_view text, std::uint64_t line);

  [[nodiscard]] const csv::ColumnType& type(std::size_t column) const {
    return columns_[column].type;
  }
  [[nodiscard]] bool has_numeric_column() const;
  // The ends of sentences that begin with the column's name. They name a number that may be
  // misread, and the first value that keeps a column of mostly numbers TEXT.
  [[nodiscard]] std::vector<std::string> notes(std::size_t column) const;

  [[nodiscard]] bool has_number() const { return first_number_line_ != 0; }
  // Whether such a column has a word above all numbers of the file, as in a row of units.
  [[nodiscard]] bool has_words_above_numbers() const;

 private:
  struct Value {
    std::string text;
    std::uint64_t line = 0;
  };
  struct Column {
    csv::ColumnType type;
    std::uint64_t numbers = 0;   // in any notation of SQLite, such as 007
    std::uint64_t words = 0;     // other values, except those that may stand for NULL
    std::optional<Value> doubt;  // the first number that may be misread
    std::optional<Value> cause;  // the value that has made it TEXT

    [[nodiscard]] bool is_unexpected_text() const {
      return cause && numbers > 0 && numbers >= words;
    }
  };

  [[nodiscard]] bool may_have_decimal_commas() const;
  [[nodiscard]] std::string describe_doubt(const Value& value) const;

  const char separator_;
  const std::optional<char> decimal_;
  std::vector<Column> columns_;
  bool has_comma_ = false;          // between digits
  bool has_decimal_point_ = false;  // that cannot separate thousands
  std::uint64_t first_number_line_ = 0;
  std::string number_;  // only a buffer
};

}  // namespace rqlite::shell
