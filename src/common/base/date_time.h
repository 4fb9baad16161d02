#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/clock.h"

namespace rqlite {

// Reads RFC 3339 to the millisecond, also with a space for the T, or without seconds or the time of
// day. Without a zone: UTC. Nullopt for other text, and for years before 1970 or after 2261.
std::optional<WallTime> parse_date_time(std::string_view text);

// Writes `time` in UTC and in whole seconds, by a pattern of strftime(). By default that is RFC
// 3339: "2026-07-05T12:34:56Z".
std::string format_time(WallTime time, std::string_view pattern = "%FT%TZ");
// RFC 3339 in UTC, with milliseconds: "2026-07-05T12:34:56.789Z".
std::string format_unix_milliseconds(std::int64_t milliseconds);

// The pattern of a date in HTTP: "Tue, 15 Nov 1994 08:12:31 GMT".
inline constexpr const char* kHttpDate = "%a, %d %b %Y %T GMT";
std::optional<WallTime> parse_http_date(std::string_view text);

}  // namespace rqlite
