#include "tools/csv/row_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/base/text.h"

namespace rqlite::csv {
namespace {

// Counts LF, CR LF and CR.
std::uint64_t line_ends_in(std::string_view text) {
  std::uint64_t count = 0;
  for (std::size_t i = 0; i < text.size(); i++) {
    const bool is_first_of_two = text[i] == '\r' && i + 1 < text.size() && text[i + 1] == '\n';
    if ((text[i] == '\n' || text[i] == '\r') && !is_first_of_two) count++;
  }
  return count;
}

// Replaces doubled quotes by single ones; returns the new end.
char* undouble_quotes(char* begin, char* end) {
  char* to = begin;
  for (const char* from = begin; from != end; from++) {
    *to++ = *from;
    if (*from == '"' && from + 1 != end && from[1] == '"') from++;
  }
  return to;
}

}  // namespace

bool Row::is_blank() const {
  return std::ranges::all_of(fields,
                             [](std::string_view field) { return trimmed(field, " \t").empty(); });
}

RowReader::RowReader(Source source, char separator)
    : source_(std::move(source)), separator_(separator) {
  for (const char c : {separator, '\r', '\n'}) ends_field_.at(static_cast<unsigned char>(c)) = true;
  if (separator == kNoSeparator) ends_field_.front() = false;
}

Result<bool> RowReader::next(Row& row) {
  row_begin_ = row_end_;
  while (true) {
    switch (parse_row()) {
      case Outcome::kRow:
        hand_out(row);
        return true;
      case Outcome::kEnd:
        return false;
      case Outcome::kNeedsMore:
        break;
    }
    if (is_complete_ || text_.size() - row_begin_ > kRowBytesMax) return why_endless();
    RETURN_IF_ERROR(read_more());
  }
}

Status RowReader::why_endless() const {
  if (open_quote_ == nullptr) {
    return invalid(
        fmt::format("line {}: the line has more than {} MiB", line_, kRowBytesMax >> 20));
  }
  const char* const begin = text_.data() + row_begin_;
  const auto line = line_ + line_ends_in({begin, static_cast<std::size_t>(open_quote_ - begin)});
  return invalid(fmt::format("line {}: the quote that opens a field here is never closed", line));
}

Status RowReader::read_more() {
  text_.erase(0, row_begin_);
  row_begin_ = row_end_ = 0;
  const std::size_t before = text_.size();
  RETURN_IF_ERROR(source_(text_));
  is_complete_ = text_.size() == before;
  return {};
}

// Finds the fields of the row at row_begin_, and its end.
RowReader::Outcome RowReader::parse_row() {
  fields_.clear();
  lines_in_quotes_ = 0;
  has_undoubled_quote_ = false;
  char* at = text_.data() + row_begin_;
  char* const end = text_.data() + text_.size();
  open_quote_ = nullptr;
  if (at == end) return is_complete_ ? Outcome::kEnd : Outcome::kNeedsMore;
  while (true) {
    const char* quote = at;
    while (quote != end && (*quote == ' ' || *quote == '\t') && *quote != separator_) quote++;
    if (quote != end && *quote == '"') {
      at += quote - at;
      if (!parse_quoted(at, end)) return Outcome::kNeedsMore;
    } else {
      parse_plain(at, end);
    }
    if (at == end) {
      if (!is_complete_) return Outcome::kNeedsMore;
      break;
    }
    if (*at == separator_) {
      at++;
      continue;
    }
    if (*at == '\r' && at + 1 == end && !is_complete_) return Outcome::kNeedsMore;  // CR LF?
    at += *at == '\r' && at + 1 != end && at[1] == '\n' ? 2 : 1;
    break;
  }
  row_end_ = static_cast<std::size_t>(at - text_.data());
  return Outcome::kRow;
}

void RowReader::parse_plain(char*& at, const char* end) {
  char* const begin = at;
  while (at != end && !ends_field_[static_cast<unsigned char>(*at)]) at++;
  fields_.push_back({begin, at, false, false});
}

// Reads the quoted field at `at`. Returns false if its end is not in text_.
bool RowReader::parse_quoted(char*& at, char* end) {
  open_quote_ = at;
  Field field{at + 1, end, true, false};
  for (at++;; at++) {
    at = static_cast<char*>(std::memchr(at, '"', static_cast<std::size_t>(end - at)));
    if (at == nullptr) return false;
    if (at + 1 != end && at[1] == '"') {
      field.has_doubled_quotes = true;
      at++;
      continue;
    }
    char* after = at + 1;
    while (after != end && (*after == ' ' || *after == '\t') && *after != separator_) after++;
    if (after == end ? is_complete_ : ends_field_[static_cast<unsigned char>(*after)]) {
      field.end = at;
      at = after;
      break;
    }
    if (after == end) return false;
    has_undoubled_quote_ = true;
  }
  open_quote_ = nullptr;
  lines_in_quotes_ +=
      line_ends_in({field.begin, static_cast<std::size_t>(field.end - field.begin)});
  fields_.push_back(field);
  return true;
}

void RowReader::hand_out(Row& row) {
  row.fields.clear();
  row.are_quoted.clear();
  row.line = line_;
  for (const Field& each : fields_) {
    const char* const end =
        each.has_doubled_quotes ? undouble_quotes(each.begin, each.end) : each.end;
    row.fields.emplace_back(each.begin, static_cast<std::size_t>(end - each.begin));
    row.are_quoted.push_back(each.is_quoted);
  }
  if (has_undoubled_quote_ && undoubled_quote_line_ == 0) undoubled_quote_line_ = line_;
  line_ += lines_in_quotes_ + 1;
}

}  // namespace rqlite::csv
