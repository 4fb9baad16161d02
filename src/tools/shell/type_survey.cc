#include "tools/shell/type_survey.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/text.h"
#include "tools/csv/number_text.h"
#include "tools/shell/import_plan.h"

namespace rqlite::shell {
namespace {

// Whether a user should check how an inferred type reads the value. Without a decimal separator,
// that is 2.500 or 1,5. With one, it is a number that loses separators, as 10.100.100.100 would.
bool is_doubtful(std::string_view text, std::optional<char> decimal) {
  std::string number;
  if (decimal) return csv::read_number(text, *decimal, number) && number.size() < text.size();
  const auto has = [text](char c) { return text.find(c) != std::string_view::npos; };
  return ((has('.') || has(',')) && csv::read_number(text, ',', number)) ||
         (has(',') && csv::read_number(text, '.', number));
}

bool has_comma_between_digits(std::string_view text) {
  const std::size_t at = text.find(',');
  return at > 0 && at < text.size() - 1 && is_digit(text[at - 1]) && is_digit(text[at + 1]);
}

// True for 9.5 and 0.125, but 2.500 may mean 2500.
bool has_decimal_point(std::string_view text) {
  std::string number;
  return text.find('.') != std::string_view::npos && csv::is_number(text) &&
         (trimmed(text, " -").starts_with('0') || !csv::read_number(text, ',', number));
}

// How a column can be numeric despite this value. Empty if no option helps.
std::string advice_on_cause(std::string_view text) {
  if (!csv::is_number(text)) return advice_on_text(text, csv::ValueKind::kNumber);
  csv::ColumnType unpadded;
  unpadded.add(trimmed(text));
  return unpadded.is_numeric() && trimmed(text) != text ? "; --decimal . ignores the whitespace"
                                                        : "";
}

}  // namespace

TypeSurvey::TypeSurvey(std::size_t columns, char separator, std::optional<char> decimal)
    : separator_(separator), decimal_(decimal), columns_(columns) {}

void TypeSurvey::add(std::size_t column, std::string_view text, std::uint64_t line) {
  Column& to = columns_[column];
  // A sign such as that of +49 is a part of the value.
  const bool is_read =
      decimal_ && !text.starts_with('+') && csv::read_number(text, *decimal_, number_);
  to.type.add(is_read ? number_ : text);
  if (to.type.is_numeric() || is_read || csv::is_number(text)) {
    to.numbers++;
    if (!has_number()) first_number_line_ = line;
  } else if (!csv::may_be_null(text)) {
    to.words++;
  }
  if (!to.cause && !to.type.is_numeric()) to.cause = {std::string(text), line};
  has_comma_ |= !text.empty() && has_comma_between_digits(text);
  has_decimal_point_ = has_decimal_point_ || has_decimal_point(text);
  if (!to.doubt && is_doubtful(text, decimal_)) to.doubt = {std::string(text), line};
}

bool TypeSurvey::has_numeric_column() const {
  return std::ranges::any_of(columns_, &csv::ColumnType::is_numeric, &Column::type);
}

std::vector<std::string> TypeSurvey::notes(std::size_t column) const {
  const Column& of = columns_[column];
  std::vector<std::string> notes;
  if (of.doubt && (decimal_ ? of.type.is_numeric() : may_have_decimal_commas())) {
    notes.push_back(describe_doubt(*of.doubt));
    if (of.cause && of.cause->line == of.doubt->line) return notes;
  }
  if (of.is_unexpected_text()) {
    notes.push_back(fmt::format("is TEXT because of \"{}\" in line {}{}", of.cause->text,
                                of.cause->line, advice_on_cause(of.cause->text)));
  }
  return notes;
}

bool TypeSurvey::may_have_decimal_commas() const {
  // Spreadsheets separate fields by semicolons where numbers have decimal commas. Tabs and bars are
  // used everywhere.
  return has_comma_ || separator_ == ';' ||
         ((separator_ == '\t' || separator_ == '|') && !has_decimal_point_);
}

std::string TypeSurvey::describe_doubt(const Value& value) const {
  std::string number;
  const bool is_read = decimal_ && csv::read_number(value.text, *decimal_, number);
  return fmt::format("has \"{}\" in line {}{}", value.text, value.line,
                     is_read ? ", which is read as " + number
                             : advice_on_text(value.text, csv::ValueKind::kNumber));
}

bool TypeSurvey::has_words_above_numbers() const {
  return std::ranges::any_of(columns_, [this](const Column& each) {
    return each.is_unexpected_text() && each.cause->line < first_number_line_ &&
           !csv::may_be_null(each.cause->text) && !csv::is_figure(each.cause->text);
  });
}

}  // namespace rqlite::shell
