#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite::csv {

// A row of a table. The fields refer to the reader's memory, until its next row is read.
struct Row {
  std::vector<std::string_view> fields;  // never empty: a blank line has one empty field
  std::vector<bool> are_quoted;          // for each field
  std::uint64_t line = 0;                // where the row begins in the file, from 1

  // Whether no field has more than blanks.
  [[nodiscard]] bool is_blank() const;
};

// Splits a text with separated values into rows, in memory for one piece of the text and one row.
//
// Lines end with LF, CR LF or CR. A field in double quotes may contain separators, line ends and
// doubled quotes; blanks around the quotes are ignored. A quote within such a field that is neither
// doubled nor followed by a separator or line end is text, as in the sqlite3 shell.
class RowReader {
 public:
  // Appends more of the text, as UTF-8, to its argument; nothing at the end.
  using Source = std::function<Status(Bytes& to)>;

  static constexpr std::size_t kRowBytesMax = 64 << 20;
  // The separator of a table with a single column: the whole line is its field.
  static constexpr char kNoSeparator = '\0';

  RowReader(Source source, char separator);

  // Reads the next row into `row`; false at the end. kInvalid, with line and reason, if a quoted
  // field has no end; other errors are those of the source.
  Result<bool> next(Row& row);

  // The first line with a quote that should have been doubled; 0 if there is none so far.
  [[nodiscard]] std::uint64_t undoubled_quote_line() const { return undoubled_quote_line_; }

 private:
  struct Field {
    char* begin;
    char* end;
    bool is_quoted;
    bool has_doubled_quotes;
  };
  enum class Outcome { kRow, kNeedsMore, kEnd };

  Outcome parse_row();
  bool parse_quoted(char*& at, char* end);
  void parse_plain(char*& at, const char* end);
  Status read_more();
  // The error for a row that has no end.
  [[nodiscard]] Status why_endless() const;
  void hand_out(Row& row);

  const Source source_;
  const char separator_;
  std::array<bool, 256> ends_field_{};  // separators and line ends

  Bytes text_;
  std::size_t row_begin_ = 0;  // in text_
  std::size_t row_end_ = 0;    // in text_, after the line end
  bool is_complete_ = false;   // text_ has everything that is left
  std::uint64_t line_ = 1;     // of row_begin_
  std::uint64_t undoubled_quote_line_ = 0;

  // Of the row that is being parsed.
  std::vector<Field> fields_;
  std::uint64_t lines_in_quotes_ = 0;
  bool has_undoubled_quote_ = false;
  const char* open_quote_ = nullptr;  // of a field whose end is not in text_
};

}  // namespace rqlite::csv
