#pragma once

#include "common/base/bytes.h"
#include "common/base/status.h"
#include "storage/raft/core.h"
#include "storage/raft/message.h"

namespace rqlite::raft {

// Checks whether `message`, parsed as `content`, proves that a member's data was rolled back to an
// older state, such as an old copy of its data directory. Returns ok if it proves nothing.
//
// Two things are impossible as long as every member keeps what it acknowledged:
//  - A heartbeat's commit index is at most what this member has acknowledged to that leader in its
//    term. So this member knows that term and has the entries up to there, or it was rolled back.
//  - A leader whose term is not older than ours has every entry that is committed here. If one of
//    its entries has another term there, a majority of the members was rolled back.
//
// Not every rollback shows: the leader of a new term does not know yet what others acknowledged.
Status find_rollback(const MessageContent& content, BytesView message, const Core& core);

}  // namespace rqlite::raft
