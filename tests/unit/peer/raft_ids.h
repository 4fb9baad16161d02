#pragma once

#include "storage/raft/types.h"

namespace rqlite {

// The members of a cluster of three, as the first one sees them.
inline constexpr raft::RaftId kSelf(1);
inline constexpr raft::RaftId kSecond(2);
inline constexpr raft::RaftId kThird(3);

}  // namespace rqlite
