#include "tools/csv/separator.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

#include "common/base/text.h"
#include "tools/csv/row_reader.h"

namespace rqlite::csv {
namespace {

constexpr std::size_t kRowsToLookAt = 100;

// In order of preference when several split the text equally well: the rarest in texts comes first.
constexpr std::array<char, 3> kSeparators{'\t', '|', ';'};

// How many of the first rows have the most frequent number of fields, which is two or more.
std::size_t equal_rows(BytesView text, char separator) {
  RowReader reader(
      [rest = text](Bytes& to) mutable {
        to += std::exchange(rest, {});
        return Status();
      },
      separator);
  std::map<std::size_t, std::size_t> rows;  // by number of fields
  Row row;
  for (std::size_t i = 0; i < kRowsToLookAt; i++) {
    const Result<bool> has_row = reader.next(row);
    if (!has_row.ok() || !*has_row) break;  // the text may end within quotes
    if (row.fields.size() > 1) rows[row.fields.size()]++;
  }
  std::size_t most = 0;
  for (const auto& [fields, count] : rows) most = std::max(most, count);
  return most;
}

// Whether all commas are decimal points or part of a sentence: "1,5", "Miller, Jane".
bool has_only_text_commas(BytesView text) {
  for (std::size_t at = text.find(','); at != BytesView::npos; at = text.find(',', at + 1)) {
    const char before = at == 0 ? ' ' : text[at - 1];
    const char after = at + 1 == text.size() ? ' ' : text[at + 1];
    if (after != ' ' && !(is_digit(before) && is_digit(after))) return false;
  }
  return true;
}

// Whether the text is a header without commas and values whose commas belong to numbers or
// sentences. Titles look like that header, but have a blank line below them, or a table.
bool has_single_column(BytesView text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  const std::size_t end = std::min(text.find_first_of("\r\n"), text.size());
  BytesView values = text.substr(end);
  values.remove_prefix(std::min<std::size_t>(values.starts_with("\r\n") ? 2 : 1, values.size()));
  const bool is_title = values.starts_with('\r') || values.starts_with('\n');
  if (text.substr(0, end).find(',') != BytesView::npos || is_title) return false;

  std::set<std::ptrdiff_t> commas;  // in each line
  for (BytesView rest = trimmed(values); !rest.empty();) {
    const BytesView line = rest.substr(0, rest.find_first_of("\r\n"));
    commas.insert(std::ranges::count(line, ','));
    rest = trimmed(rest.substr(line.size()));
  }
  const bool is_table = commas.size() == 1 && *commas.begin() > 1;
  return has_only_text_commas(values) && (!is_table || values.find(", ") == BytesView::npos);
}

}  // namespace

std::optional<char> declared_separator(BytesView text) {
  constexpr std::string_view kName = "sep=";
  const BytesView line = trimmed(text.substr(0, text.find_first_of("\r\n")), "\"");
  if (line.size() != kName.size() + 1 || !equal_ignoring_case(line.substr(0, 4), kName)) {
    return std::nullopt;
  }
  return line.back();
}

char detect_separator(BytesView text) {
  const std::size_t by_comma = equal_rows(text, ',');
  char best = ',';
  std::size_t most = by_comma;
  for (const char separator : kSeparators) {
    const std::size_t rows = equal_rows(text, separator);
    const bool is_tie = rows == most && rows > 0 && best == ',';
    // Sentences have semicolons, too. So these win a tie only if the commas do not separate.
    if (rows > most || (is_tie && (separator != ';' || has_only_text_commas(text)))) {
      best = separator;
      most = rows;
    }
  }
  if (best == ',' && by_comma > 0 && has_single_column(text)) return RowReader::kNoSeparator;
  return best;
}

std::optional<char> separator_behind_padding(BytesView text) {
  if (detect_separator(text) != ',') return std::nullopt;
  Bytes unpadded;
  while (!text.empty()) {
    const BytesView line = text.substr(0, text.find_first_of("\r\n"));
    const BytesView end = text.substr(line.size(), 1);
    (unpadded += line.substr(0, line.find_last_not_of(',') + 1)) += end;
    text.remove_prefix(line.size() + end.size());
  }
  const char separator = detect_separator(unpadded);
  if (separator == ',' || separator == RowReader::kNoSeparator) return std::nullopt;
  // Rows that end with empty fields look alike, but the commas of their header separate names.
  const std::size_t comma = unpadded.find(',');
  if (comma == Bytes::npos || !has_only_text_commas(unpadded)) return std::nullopt;
  if (unpadded.find(separator) > unpadded.find_first_of("\r\n", comma)) return std::nullopt;
  return separator;
}

}  // namespace rqlite::csv
