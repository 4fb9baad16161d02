#pragma once

#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/json/json_view.h"

namespace rqlite::mcp {

// Turns the arguments `sql` and `params` into the body of a request: a list with one element for
// each statement, because /db/query runs only the last statement of a text.
//
// `params` is nothing, a list for `?` and `?1`, or an object for `:name`. It must match the
// placeholders exactly: the routes ignore a surplus value, and bind NULL to a misspelled name.
Result<Bytes> statements_body(std::string_view sql, json::JsonView params);

}  // namespace rqlite::mcp
