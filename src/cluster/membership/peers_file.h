#pragma once

#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "storage/replica/recovery/peers_recovery.h"

namespace rqlite::membership {

// Reads a peers.json: an array of objects with "id", "address" and, optionally, "non_voter".
// kInvalid if it has another key, or, with the text that users know, if these nodes cannot form a
// cluster.
Result<std::vector<replica::RecoveredPeer>> parse_peers_file(BytesView json);

// Checks the form of the addresses; kInvalid, likewise.
Status check_addresses(const std::vector<replica::RecoveredPeer>& peers);

}  // namespace rqlite::membership
