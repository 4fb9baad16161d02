#include "common/base/date_time.h"

#include <fmt/chrono.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <spanstream>

#include "common/base/text.h"

namespace rqlite {
namespace {

// Reads the parts of a time from left to right. One that is wrong makes the whole time invalid.
class TimeReader {
 public:
  explicit TimeReader(std::string_view text) : rest_(text) {}

  std::optional<WallTime> read() {
    const std::chrono::year year(number(4, kYearMax));
    const std::chrono::month month(static_cast<unsigned>(after("-", 12)));
    const std::chrono::day day(static_cast<unsigned>(after("-", 31)));
    std::chrono::milliseconds time{0};
    if (skip("Tt ")) {
      time = time_of_day();
      time -= zone();
    }
    const std::chrono::year_month_day date(year, month, day);
    if (!is_valid_ || !rest_.empty() || !date.ok() || year < std::chrono::year(1970)) {
      return std::nullopt;
    }
    return std::chrono::sys_days(date) + time;
  }

 private:
  static constexpr int kYearMax = 2261;  // of WallTime

  bool skip(std::string_view one_of) {
    if (rest_.empty() || one_of.find(rest_.front()) == std::string_view::npos) return false;
    rest_.remove_prefix(1);
    return true;
  }
  int number(std::size_t digits, std::uint64_t max) {
    const std::uint64_t value = to_number(rest_.substr(0, digits)).value_or(UINT64_MAX);
    is_valid_ = is_valid_ && rest_.size() >= digits && value <= max;
    if (!is_valid_) return 0;
    rest_.remove_prefix(digits);
    return static_cast<int>(value);
  }
  int after(std::string_view separator, std::uint64_t max) {
    is_valid_ = skip(separator) && is_valid_;
    return number(2, max);
  }
  std::chrono::milliseconds time_of_day() {
    std::chrono::milliseconds time = std::chrono::hours(number(2, 23));
    time += std::chrono::minutes(after(":", 59));
    if (!skip(":")) return time;
    time += std::chrono::seconds(number(2, 60));
    if (!skip(".")) return time;
    int unit = 100;
    do {
      time += std::chrono::milliseconds(number(1, 9) * unit);
      unit /= 10;
    } while (is_valid_ && !rest_.empty() && is_digit(rest_.front()));
    return time;
  }
  std::chrono::minutes zone() {
    const bool is_west = rest_.starts_with('-');
    // A URL turns a plus that is not escaped into a space.
    if (skip("Zz") || !skip("+- ")) return {};
    std::chrono::minutes offset = std::chrono::hours(number(2, 23));
    if (skip(":") || !rest_.empty()) offset += std::chrono::minutes(number(2, 59));
    return is_west ? -offset : offset;
  }

  std::string_view rest_;
  bool is_valid_ = true;
};

}  // namespace

std::optional<WallTime> parse_date_time(std::string_view text) { return TimeReader(text).read(); }

namespace {

// {fmt} would write a time point in the local zone.
std::string in_utc(std::chrono::seconds since_1970, std::string_view pattern) {
  return fmt::format(fmt::runtime(fmt::format("{{:{}}}", pattern)),
                     fmt::gmtime(since_1970.count()));
}

}  // namespace

std::string format_time(WallTime time, std::string_view pattern) {
  return in_utc(std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()), pattern);
}

std::string format_unix_milliseconds(std::int64_t milliseconds) {
  const std::chrono::milliseconds all(milliseconds);
  const auto seconds = std::chrono::floor<std::chrono::seconds>(all);
  return fmt::format("{}.{:03}Z", in_utc(seconds, "%FT%T"), (all - seconds).count());
}

std::optional<WallTime> parse_http_date(std::string_view text) {
  std::ispanstream stream(text);
  std::chrono::sys_seconds time;
  stream >> std::chrono::parse(kHttpDate, time);
  const bool is_whole = !stream.fail() && stream.peek() == std::ispanstream::traits_type::eof();
  const bool fits = std::chrono::abs(time.time_since_epoch()) <
                    std::chrono::floor<std::chrono::seconds>(WallTime::duration::max());
  return is_whole && fits ? std::optional<WallTime>(time) : std::nullopt;
}

}  // namespace rqlite
