#pragma once

#include <string>
#include <string_view>

#include "tools/output/results.h"

namespace rqlite::output {

// `text` as an SQL literal on one line.
std::string text_literal(std::string_view text);

// The value as an SQL literal on one line.
std::string sql_literal(const Cell& cell);

}  // namespace rqlite::output
