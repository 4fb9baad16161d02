#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/clock.h"

namespace rqlite::json {

// How values of columns declared DATE, DATETIME or TIMESTAMP are shown: RFC 3339.

// Formats an INTEGER as Unix time, in milliseconds if its magnitude is above 10^12. Nullopt if it
// may well be something else: a date such as 20261231, seconds outside the years 0 to 9999, or
// milliseconds outside 1677 to 2262, which would rather be a finer unit.
std::optional<std::string> date_of_integer(std::int64_t value);

// Formats a TEXT in one of the layouts that clients write; nullopt for any other text.
std::optional<std::string> date_of_text(std::string_view text);

// Formats a time of this server, in UTC with nanoseconds.
std::string date_of_time(WallTime time);

}  // namespace rqlite::json
