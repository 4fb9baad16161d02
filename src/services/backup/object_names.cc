#include "services/backup/object_names.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "common/base/date_time.h"
#include "common/base/text.h"

namespace rqlite::backup {
namespace {

using std::chrono::seconds;

constexpr std::size_t kStampDigits = 14;

// Parses "20260705123456".
std::optional<WallTime> parse_stamp(std::string_view digits) {
  if (digits.size() != kStampDigits || !std::ranges::all_of(digits, is_digit)) return std::nullopt;
  const auto number = [digits](std::size_t from, std::size_t size) {
    return static_cast<unsigned>(*to_number(digits.substr(from, size)));
  };
  const std::chrono::year_month_day day(std::chrono::year(static_cast<int>(number(0, 4))),
                                        std::chrono::month(number(4, 2)),
                                        std::chrono::day(number(6, 2)));
  const unsigned hour = number(8, 2);
  const unsigned minute = number(10, 2);
  const unsigned second = number(12, 2);
  if (!day.ok() || hour > 23 || minute > 59 || second > 59) return std::nullopt;
  return WallTime(std::chrono::sys_days(day) + std::chrono::hours(hour) +
                  std::chrono::minutes(minute) + seconds(second));
}

}  // namespace

std::string with_stamp(std::string_view name, WallTime time) {
  const std::string_view folder = folder_of(name);
  return fmt::format("{}{}_{}", folder, format_time(time, "%Y%m%d%H%M%S"),
                     name.substr(folder.size()));
}

std::optional<WallTime> stamp_in(std::string_view stamped, std::string_view name) {
  const std::string_view folder = folder_of(name);
  if (!stamped.starts_with(folder)) return std::nullopt;
  stamped.remove_prefix(folder.size());
  name.remove_prefix(folder.size());
  if (stamped.size() != kStampDigits + 1 + name.size() || stamped[kStampDigits] != '_' ||
      !stamped.ends_with(name)) {
    return std::nullopt;
  }
  return parse_stamp(stamped.substr(0, kStampDigits));
}

std::array<std::string, 2> daily_names(std::string_view name) {
  const std::string_view folder = folder_of(name);
  name.remove_prefix(folder.size());
  return {fmt::format("{}daily-1_{}", folder, name), fmt::format("{}daily-2_{}", folder, name)};
}

std::string_view folder_of(std::string_view name) {
  const std::size_t slash = name.rfind('/');
  return slash == std::string_view::npos ? std::string_view() : name.substr(0, slash + 1);
}

std::optional<std::string> newest_until(const std::vector<std::string>& found,
                                        std::string_view name, WallTime until) {
  std::optional<std::string> newest;
  for (const std::string& each : found) {
    const std::optional<WallTime> time = stamp_in(each, name);
    if (time && *time <= until && (!newest || each > *newest)) newest = each;
  }
  return newest;
}

std::optional<WallTime> parse_time(std::string_view text) {
  constexpr std::string_view kForm = "0000-00-00T00:00:00";
  if (text.size() <= kForm.size() || !text.ends_with('Z')) return std::nullopt;
  std::string digits;
  for (std::size_t i = 0; i < kForm.size(); i++) {
    if (kForm[i] == '0') {
      digits += text[i];
    } else if (kForm[i] != text[i]) {
      return std::nullopt;
    }
  }
  std::string_view fraction = text.substr(kForm.size(), text.size() - kForm.size() - 1);
  if (!fraction.empty()) {
    if (fraction.size() < 2 || fraction.front() != '.') return std::nullopt;
    fraction.remove_prefix(1);
    if (!std::ranges::all_of(fraction, is_digit)) return std::nullopt;
  }
  return parse_stamp(digits);
}

}  // namespace rqlite::backup
