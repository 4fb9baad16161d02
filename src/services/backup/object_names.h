#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/clock.h"

namespace rqlite::backup {

// Names of backups in a storage. With a time stamp, that of "backups/db.gz" is
// "backups/20260705123456_db.gz", in UTC.

std::string with_stamp(std::string_view name, WallTime time);
// The time in `stamped`, if it is such a name of the backup `name`.
std::optional<WallTime> stamp_in(std::string_view stamped, std::string_view name);

// Those of its two daily copies: "backups/daily-1_db.gz" and "backups/daily-2_db.gz".
std::array<std::string, 2> daily_names(std::string_view name);

// The folder of `name`, with a slash at its end; empty if it is in none.
std::string_view folder_of(std::string_view name);

// The newest of `found` that is a backup of `name` with a time stamp up to `until`.
std::optional<std::string> newest_until(const std::vector<std::string>& found,
                                        std::string_view name, WallTime until);

// Reads RFC 3339 in UTC: "2026-07-05T12:34:56Z". Ignores a fraction of a second.
std::optional<WallTime> parse_time(std::string_view text);

}  // namespace rqlite::backup
