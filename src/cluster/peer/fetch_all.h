#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <vector>

#include "common/net/client.h"

namespace rqlite::peer {

// Makes all `calls` at once, and blocks until each has a result. Results are in the order of the
// calls. Gives up calls that take longer than `patience`, and all when `stop_is_wanted`, which is
// called many times a second. Not on the client's thread.
std::vector<net::CallResult> fetch_all(net::Client& client, std::vector<net::Call> calls,
                                       std::size_t bytes_max, std::chrono::nanoseconds patience,
                                       const std::function<bool()>& stop_is_wanted);

}  // namespace rqlite::peer
