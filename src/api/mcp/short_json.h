#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/json/json_view.h"

namespace rqlite::mcp {

// `text`, or else at most its first `bytes` and a mark. Cuts between two characters of UTF-8.
std::string shortened(std::string_view text, std::size_t bytes);

struct ShortJson {
  Bytes json;
  bool has_short_values = false;
  bool has_short_lists = false;
};

// Makes a response fit into `bytes_max`. It first shortens long values, and then ends the lists of
// rows, writes and the like after equally many whole items. The list "values" then gets a neighbor
// "more_values". The result is still too large if not even one item of each list fits.
ShortJson fit_json(json::JsonView response, std::size_t bytes_max);

}  // namespace rqlite::mcp
