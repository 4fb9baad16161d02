#pragma once

#include <simdjson.h>

#include <cstddef>
#include <optional>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"

namespace rqlite::auth {

// Each request of a limited user carries its limits into the log.
inline constexpr std::size_t kLimitsBytesMax = 64 << 10;

// Encodes the keys `tables` and `max_rows` of a limited user as sqlite::UserLimits.
Result<Bytes> encode_limits(simdjson::dom::element tables,
                            std::optional<simdjson::dom::element> max_rows);

// Reads the key `max_seconds`.
Result<Nanos> read_time_limit(simdjson::dom::element max_seconds);

}  // namespace rqlite::auth
