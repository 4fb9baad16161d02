#pragma once

#include <functional>

#include "api/http/local_node.h"
#include "common/base/result.h"
#include "storage/raft/types.h"

namespace rqlite::http {

// Calls `then` once, on any thread, with an index that no committed write exceeds. Fails soon if no
// leader is confirmed, or if this follower lags. Precondition: the node is open.
void find_last_index(LocalNode& node, std::function<void(const Result<raft::Index>&)> then);

}  // namespace rqlite::http
