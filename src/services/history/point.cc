#include "services/history/point.h"

#include <fmt/format.h>

#include <chrono>
#include <optional>

#include "common/base/duration.h"
#include "common/base/text.h"

namespace rqlite::history {
namespace {

constexpr std::size_t kQuotedBytesMax = 60;

Status is_not(std::string_view text, std::string_view expected) {
  return invalid(fmt::format("\"{}\" is not {}", text.substr(0, kQuotedBytesMax), expected));
}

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

std::string WriteId::to_string() const {
  return request == 0 ? std::to_string(index) : fmt::format("{}.{}", index, request);
}

Result<WriteId> parse_write(std::string_view text) {
  const std::size_t dot = text.find('.');
  const bool has_request = dot != std::string_view::npos;
  const std::uint64_t index = to_number(text.substr(0, dot)).value_or(0);
  const std::uint64_t request = has_request ? to_number(text.substr(dot + 1)).value_or(0) : 0;
  if (index == 0 || index > INT64_MAX || (has_request && request == 0) || request > INT32_MAX) {
    return is_not(text, "a write, such as 4711 or 4711.37");
  }
  return WriteId{index, static_cast<std::uint32_t>(request)};
}

Result<WriteRange> parse_range(std::string_view text) {
  const std::size_t dash = text.find('-');
  const Result<WriteId> first = parse_write(text.substr(0, dash));
  const Result<WriteId> last =
      dash == std::string_view::npos ? first : parse_write(text.substr(dash + 1));
  if (!first.ok() || !last.ok()) {
    return is_not(text, "a write or a range of writes, such as 4711, 4711.37 or 4711-4720");
  }
  if (last->after() <= first->before()) return is_not(text, "a range: it ends before it begins");
  return WriteRange{*first, *last};
}

Result<WallTime> parse_time(std::string_view text, std::optional<WallTime> now) {
  if (const std::optional<WallTime> time = TimeReader(text).read()) return *time;
  // "0" is a duration, but looks like a write.
  if (const auto ago = parse_long_duration(std::string(text)); ago && now && text != "0") {
    return WallTime(*now - *ago);
  }
  return is_not(text, "a time, such as 10m or 2026-12-26T10:31:07Z");
}

Result<Target> parse_target(std::string_view text, bool is_before, std::optional<WallTime> now) {
  if (const Result<WriteId> write = parse_write(text); write.ok()) return Target{*write, is_before};
  if (const Result<WallTime> time = parse_time(text, now); time.ok())
    return Target{*time, is_before};
  return is_not(text, "a write or a time, such as 4711, 4711.37, 10m or 2026-12-26T10:31:07Z");
}

std::string format_time(std::int64_t unix_milliseconds) {
  const std::chrono::milliseconds all(unix_milliseconds);
  const auto days = std::chrono::floor<std::chrono::days>(all);
  const std::chrono::year_month_day date{std::chrono::sys_days(days)};
  const std::chrono::hh_mm_ss time(all - days);
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                     time.hours().count(), time.minutes().count(), time.seconds().count(),
                     time.subseconds().count());
}

}  // namespace rqlite::history
