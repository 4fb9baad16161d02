#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/status.h"

namespace rqlite::bench {

// What rqbench sends, and what must come back.

// `path` with `parameter` added to its query.
std::string with_parameter(std::string_view path, std::string_view parameter);

// `copies` of `statement` as a JSON list of strings.
Bytes list_of(std::string_view statement, std::int64_t copies);

// An error if the response shows that the request failed: any status but 200, or an error in the
// body. Unless the request `is_queued`, there must also be a result.
Status check_response(int status, Bytes body, bool is_queued);

}  // namespace rqlite::bench
