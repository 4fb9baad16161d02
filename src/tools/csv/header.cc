#include "tools/csv/header.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "tools/csv/number_text.h"

namespace rqlite::csv {
namespace {

using Fields = std::vector<std::string>;

bool is_empty(const std::string& field) { return trimmed(field).empty(); }

// Whether the row is a title, as spreadsheets have them above the header: a single value, while the
// table has several columns.
bool is_title(const Fields& row, std::size_t usual_fields) {
  const auto values = row.size() - static_cast<std::size_t>(std::ranges::count_if(row, is_empty));
  return values == 0 || (values == 1 && row.size() > 2 && !is_empty(row.front())) ||
         (row.size() == 1 && usual_fields > 1);
}

// Whether the first rows below `row` have numbers, and only these, in this column.
bool has_figures_below(const Survey& survey, std::size_t row, std::size_t column) {
  bool has_any = false;
  for (std::size_t i = row + 1; i < survey.first_rows.size(); i++) {
    const Fields& fields = survey.first_rows[i];
    if (column >= fields.size() || is_empty(fields[column])) continue;
    if (!is_figure(fields[column])) return false;
    has_any = true;
  }
  return has_any;
}

// Whether numbers in a row may be names: years are, and 1, 2, 3.
bool may_be_names(const std::vector<std::string_view>& figures) {
  std::uint64_t expected = 0;
  for (const std::string_view figure : figures) {
    const std::optional<std::uint64_t> number = to_number(trimmed(figure));
    if (expected == 0 && number) expected = *number >= 1900 && *number <= 2100 ? *number : 1;
    if (number != expected) return false;
    expected++;
  }
  return true;
}

HeaderCandidate::Kind kind_of(const Survey& survey, std::size_t row) {
  using Kind = HeaderCandidate::Kind;
  const Fields fields = without_empty_end(survey.first_rows[row]);
  std::vector<std::string_view> figures;
  bool is_above_figures = false;
  for (std::size_t i = 0; i < fields.size(); i++) {
    if (is_figure(fields[i])) {
      figures.emplace_back(fields[i]);
    } else if (!may_be_null(fields[i])) {
      is_above_figures = is_above_figures || has_figures_below(survey, row, i);
    }
  }
  if (is_figure(fields.front()) || !may_be_names(figures)) return Kind::kData;
  return is_above_figures && figures.empty() ? Kind::kNames : Kind::kUnclear;
}

// Whether the row groups the columns whose names are in the next one: "Person", "", "Score".
bool is_above_header(const Survey& survey, std::size_t row) {
  if (row + 1 >= survey.first_rows.size()) return false;
  const Fields& groups = survey.first_rows[row];
  const Fields& names = survey.first_rows[row + 1];
  return std::ranges::any_of(without_empty_end(groups), is_empty) &&
         std::ranges::none_of(names, is_empty) && names.size() >= groups.size() &&
         kind_of(survey, row + 1) == HeaderCandidate::Kind::kNames;
}

// Where the table begins if there is something else above it, such as account and period in the
// statements of banks: narrower rows with a blank line below them, or much narrower ones.
std::size_t after_preamble(const Survey& survey, std::size_t begin) {
  std::vector<std::size_t> sizes;  // without empty fields at the end
  for (const Fields& row : survey.first_rows) sizes.push_back(without_empty_end(row).size());
  const std::size_t usual = std::ranges::max(sizes, {}, [&](std::size_t size) {
    return std::pair(size == 0 ? 0 : std::ranges::count(sizes, size), size);
  });
  std::size_t table = begin;
  for (std::size_t i = begin; i < sizes.size() && sizes[i] < usual; i++) {
    if (sizes[i] == 0 || sizes[i] * 2 <= usual) table = i + 1;
  }
  return table;
}

}  // namespace

Fields without_empty_end(Fields row) {
  while (!row.empty() && is_empty(row.back())) row.pop_back();
  return row;
}

HeaderCandidate find_header(const Survey& survey, std::size_t begin) {
  if (begin >= survey.first_rows.size()) return {.row = survey.first_rows.size()};
  std::size_t row = after_preamble(survey, begin);
  while (row < survey.first_rows.size() && is_title(survey.first_rows[row], survey.usual_fields)) {
    row++;
  }
  if (row >= survey.first_rows.size()) return {.row = survey.first_rows.size()};
  if (is_above_header(survey, row)) row++;
  return {.row = row, .kind = kind_of(survey, row)};
}

}  // namespace rqlite::csv
