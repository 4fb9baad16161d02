#pragma once

#include <optional>
#include <string_view>

#include "common/base/clock.h"

namespace rqlite {

// Reads RFC 3339 to the millisecond, also with a space for the T, or without seconds or the time of
// day. Without a zone: UTC. Nullopt for other text, and for years before 1970 or after 2261.
std::optional<WallTime> parse_date_time(std::string_view text);

}  // namespace rqlite
