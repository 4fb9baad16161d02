#pragma once

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "storage/raft/types.h"
#include "storage/replica/members/membership.h"
#include "storage/snapshot/database_files.h"

namespace rqlite::replica {

// What a closed store knows of its cluster.
struct LastMembers {
  std::string cluster_id;
  // As of the last entry of the log, whether it was committed or not.
  Membership membership;
  raft::Index last;  // that entry
};

// Reads the snapshot record and the log, but no database. Blocks. `self` is the node's Raft id.
// Precondition: the node has data, and its directory is locked.
Result<LastMembers> read_last_members(FileSystem& files, const snapshot::DatabaseFiles& paths,
                                      raft::RaftId self);

}  // namespace rqlite::replica
