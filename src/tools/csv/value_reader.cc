#include "tools/csv/value_reader.h"

#include <algorithm>

#include "common/base/text.h"
#include "tools/csv/number_text.h"

namespace rqlite::csv {

ValueReader::Value ValueReader::read(const Row& row, std::size_t field, ValueKind kind) {
  if (field >= row.fields.size()) return {};
  std::string_view text = row.fields[field];
  const bool is_quoted = row.are_quoted[field];
  if (format_.has_blanks_after_separators && field > 0 && !is_quoted) {
    text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  }
  const bool may_be_null = format_.has_quoted_nulls || !is_quoted;
  if (may_be_null && std::ranges::find(format_.nulls, text) != format_.nulls.end()) return {};
  switch (kind) {
    case ValueKind::kAny:
      return {text};
    case ValueKind::kNumber:
    case ValueKind::kWholeNumber:
      return read_number_text(text, kind == ValueKind::kWholeNumber);
    case ValueKind::kBoolean:
      // As the server shows them.
      if (equal_ignoring_case(text, "true")) return {"1"};
      if (equal_ignoring_case(text, "false")) return {"0"};
      return {text, text == "0" || text == "1"};
    case ValueKind::kDate:
      return read_date_text(text);
  }
  return {};
}

ValueReader::Value ValueReader::read_number_text(std::string_view text, bool is_whole) {
  if (format_.decimal_separator && read_number(text, *format_.decimal_separator, text_)) {
    text = text_;
  }
  return {text, is_whole ? is_whole_number(text) : is_number(text)};
}

ValueReader::Value ValueReader::read_date_text(std::string_view text) {
  if (format_.date_order && read_date(text, *format_.date_order, text_)) return {text_};
  return {text, is_date(text)};
}

}  // namespace rqlite::csv
