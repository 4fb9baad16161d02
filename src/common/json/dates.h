#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/clock.h"
#include "common/base/result.h"

namespace rqlite::json {

// How values of columns declared DATE, DATETIME or TIMESTAMP are shown: RFC 3339.

// Formats an INTEGER as Unix time, in milliseconds if its magnitude is above 10^12. kInvalid, with
// the text that clients know, if the year is not within 0 to 9999.
Result<std::string> date_of_integer(std::int64_t value);

// Formats a TEXT in one of the layouts that clients write. Any other text becomes the year 1.
Result<std::string> date_of_text(std::string_view text);

// Formats a time of this server, in UTC with nanoseconds.
std::string date_of_time(WallTime time);

}  // namespace rqlite::json
