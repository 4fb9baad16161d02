#pragma once

#include <optional>
#include <vector>

#include "common/base/bytes.h"
#include "storage/raft/types.h"

namespace rqlite::raft {

// The members of the cluster, as the core encodes them.
struct Members {
  std::vector<RaftId> voters;
  std::vector<RaftId> learners;  // receive the log, but neither vote nor count for a majority

  [[nodiscard]] bool is_voter(RaftId id) const;
  [[nodiscard]] bool contains(RaftId id) const;
};

// Converts between Members and the core's encoding. decode_members() CHECKs that its input is
// valid; use read_members(), which returns nullopt if it is not, for input from outside.
Members decode_members(BytesView conf_state);
std::optional<Members> read_members(BytesView conf_state);
Bytes encode_members(const Members& members);

}  // namespace rqlite::raft
