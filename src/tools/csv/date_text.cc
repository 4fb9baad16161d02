#include "tools/csv/date_text.h"

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <optional>

#include "common/base/text.h"

namespace rqlite::csv {
namespace {

// The number that `text` begins with.
std::optional<unsigned> take_number(std::string_view& text, std::size_t digits_min,
                                    std::size_t digits_max) {
  std::size_t size = 0;
  unsigned number = 0;
  while (size < text.size() && size <= digits_max && is_digit(text[size])) {
    number = number * 10 + static_cast<unsigned>(text[size++] - '0');
  }
  if (size < digits_min || size > digits_max) return std::nullopt;
  text.remove_prefix(size);
  return number;
}

bool take(std::string_view& text, std::string_view signs) {
  if (text.empty() || signs.find(text.front()) == std::string_view::npos) return false;
  text.remove_prefix(1);
  return true;
}

bool is_calendar_date(unsigned year, unsigned month, unsigned day) {
  return std::chrono::year_month_day(std::chrono::year(static_cast<int>(year)),
                                     std::chrono::month(month), std::chrono::day(day))
      .ok();
}

// Whether the text is "10:30", perhaps with seconds, a fraction and a time zone.
bool is_time(std::string_view text) {
  const auto hour = take_number(text, 1, 2);
  if (!hour || *hour > 23 || !take(text, ":")) return false;
  const auto minute = take_number(text, 2, 2);
  if (!minute || *minute > 59) return false;
  if (take(text, ":")) {
    const auto second = take_number(text, 2, 2);
    if (!second || *second > 59) return false;
    if (take(text, "."))
      text.remove_prefix(std::min(text.find_first_not_of("0123456789"), text.size()));
    if (take(text, "+-"))
      return take_number(text, 2, 2) && take(text, ":") && take_number(text, 2, 2) && text.empty();
  }
  return text.empty() || text == "Z";
}

// Whether the text may follow a date.
bool is_rest_of_date(std::string_view text) {
  return text.empty() || text == "Z" || (take(text, "T ") && is_time(text));
}

}  // namespace

bool is_date(std::string_view text) {
  constexpr std::uint64_t kSecondsMin = 100'000'000;  // in 1973
  if (const std::optional<std::uint64_t> seconds = to_number(text)) return *seconds >= kSecondsMin;
  const auto year = take_number(text, 4, 4);
  if (!year || !take(text, "-")) return false;
  const auto month = take_number(text, 2, 2);
  if (!month || !take(text, "-")) return false;
  const auto day = take_number(text, 2, 2);
  return day && is_calendar_date(*year, *month, *day) && is_rest_of_date(text);
}

bool read_date(std::string_view text, DateOrder order, std::string& date) {
  text = trimmed(text);
  const std::size_t year_at = order == DateOrder::kYearFirst ? 0 : 2;
  std::array<unsigned, 3> parts{};
  for (std::size_t i = 0; i < parts.size(); i++) {
    if (i > 0 && !take(text, "./-")) return false;
    const bool is_year = i == year_at;
    const std::size_t digits_min = !is_year ? 1 : year_at == 0 ? 4 : 2;
    const std::size_t before = text.size();
    const auto part = take_number(text, digits_min, is_year ? 4 : 2);
    const std::size_t digits = before - text.size();
    if (!part || digits == 3) return false;
    parts.at(i) = *part;
    if (is_year && digits == 2) parts.at(i) += *part < 69 ? 2000 : 1900;
  }
  const unsigned year = parts.at(year_at);
  const unsigned month = parts.at(order == DateOrder::kMonthFirst ? 0 : 1);
  const unsigned day = parts.at(order == DateOrder::kDayFirst     ? 0
                                : order == DateOrder::kMonthFirst ? 1
                                                                  : 2);
  if (!is_calendar_date(year, month, day) || !is_rest_of_date(text)) return false;
  date = fmt::format("{:04}-{:02}-{:02}{}", year, month, day, text);
  return true;
}

}  // namespace rqlite::csv
