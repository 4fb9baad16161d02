#include "services/history/point.h"

#include <fmt/format.h>

#include <chrono>
#include <optional>

#include "common/base/date_time.h"
#include "common/base/duration.h"
#include "common/base/text.h"

namespace rqlite::history {
namespace {

constexpr std::size_t kQuotedBytesMax = 60;

Status is_not(std::string_view text, std::string_view expected) {
  return invalid(fmt::format("\"{}\" is not {}", text.substr(0, kQuotedBytesMax), expected));
}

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
  if (const std::optional<WallTime> time = parse_date_time(text)) return *time;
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

}  // namespace rqlite::history
