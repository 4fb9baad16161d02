// Tables in text files: the rows must not depend on the pieces in which the text arrives, and what
// is taken for an encoding must give UTF-8. Numbers that people write must become numbers.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "common/base/check.h"
#include "common/base/text_encoding.h"
#include "tools/csv/encoding.h"
#include "tools/csv/file_kind.h"
#include "tools/csv/number_text.h"
#include "tools/csv/row_reader.h"
#include "tools/csv/separator.h"

namespace {

using namespace rqlite;

std::string rows_of(BytesView text, char separator, std::size_t piece) {
  csv::RowReader reader(
      [&](Bytes& to) {
        const BytesView next = text.substr(0, piece);
        to += next;
        text.remove_prefix(next.size());
        return Status();
      },
      separator);
  std::string rows;
  csv::Row row;
  while (true) {
    const Result<bool> has_row = reader.next(row);
    if (!has_row.ok()) return rows + has_row.error().text();
    if (!*has_row) return rows;
    CHECK(!row.fields.empty());
    rows += std::to_string(row.line);
    CHECK(row.are_quoted.size() == row.fields.size());
    for (const std::string_view field : row.fields) {
      rows.append(1, '\0').append(field);
      std::string number;
      for (const char decimal_separator : {',', '.'}) {
        CHECK(!csv::read_number(field, decimal_separator, number) || csv::is_number(number));
      }
    }
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView file(reinterpret_cast<const char*>(data), size);
  static_cast<void>(csv::other_kind(file));
  const Result<csv::EncodingMark> mark = csv::read_mark(file);
  if (!mark.ok()) return 0;

  const bool is_old = mark->encoding == csv::Encoding::kUtf8 && !check_utf8(file).ok();
  csv::TextDecoder decoder(is_old ? csv::Encoding::kWindows1252 : mark->encoding);
  Bytes text;
  static_cast<void>(decoder.decode(file.substr(mark->bytes), text));
  CHECK(check_utf8(text).ok());

  const char separator = csv::declared_separator(text).value_or(csv::detect_separator(text));
  if (separator == '"' || separator == '\r' || separator == '\n') return 0;
  const std::string rows = rows_of(text, separator, std::max<std::size_t>(text.size(), 1));
  CHECK(rows == rows_of(text, separator, 1 + size % 7));
  return 0;
}
