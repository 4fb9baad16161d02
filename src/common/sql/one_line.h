#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace rqlite::sql {

// `text` on one line, without comments that end with their line. Nullopt if a quoted text has
// several lines.
std::optional<std::string> on_one_line(std::string_view text);

}  // namespace rqlite::sql
