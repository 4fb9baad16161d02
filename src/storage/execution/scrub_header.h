#pragma once

#include <string_view>

namespace rqlite::execution {

// A step of a scrub at position_behind(kHeaderTable) digests only the values that SQL can store in
// the database's header: user_version and application_id. The digest has one table of this name.
// No other step covers them, because all releases must compute equal digests there.
inline constexpr std::string_view kHeaderTable = "sqlite_header";

}  // namespace rqlite::execution
