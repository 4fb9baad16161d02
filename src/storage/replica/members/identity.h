#pragma once

#include <map>
#include <string>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "storage/raft/members.h"
#include "storage/raft/types.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::replica {

// Returns the random Raft id of a data directory, and creates it at the first start. An id is never
// reused: a node that returns with an empty disk is a new member, and cannot vote twice. Fails if
// the directory has data but no id.
Result<raft::RaftId> read_or_make_raft_id(FileSystem& files, const snapshot::DatabaseFiles& paths);

// A random version-4 UUID, the id of a new cluster.
std::string make_cluster_id();
// 128 random bits in hexadecimal, for members of a cluster to recognize each other.
std::string make_secret();

// The id of a cluster that results from the recovery of another cluster's members, whose logs end
// with the given entry. A version-8 UUID; equal arguments give equal ids.
std::string recovered_cluster_id(const std::string& old_id, raft::Index index, raft::Term term,
                                 const std::map<raft::RaftId, snapshot::Member>& members,
                                 const raft::Members& parts);

// A node that was removed from its cluster restarts as a new node, with a new Raft id and without
// data. Its old data is first moved to a backup ("put away"), and deleted only once a cluster has
// sent this node its data.
//
//   state       on disk                                           left by
//   as it was   neither the mark nor a backup                     decide_fresh_start()
//   decided     the mark; the node's data may be partly moved     make_fresh_start()
//   waiting     no mark, all data is in the backup: the data      forget_put_away(), once the
//               directory is like an empty one                    node is a member
//
// A crash leaves one of these states, and the next start continues from there. All functions block.
// The store must not be open, except for decide_fresh_start().

// Writes the mark. `cluster_id`: the cluster that this node got its data from. If empty, there was
// none, and an earlier backup is kept and not replaced. Returns the same as forget_put_away().
Result<std::string> decide_fresh_start(FileSystem& files, const snapshot::DatabaseFiles& paths,
                                       const std::string& cluster_id);

// If the mark exists, moves the node's data to the backup, or deletes it if there is a backup
// already. Returns whether the mark existed.
Result<bool> make_fresh_start(FileSystem& files, const snapshot::DatabaseFiles& paths);

// Whether there is a backup: this node was removed, and waits to become a member.
Result<bool> has_put_away(FileSystem& files, const snapshot::DatabaseFiles& paths);
// Whether the data in `directory` has the mark DatabaseFiles::handed_over(). A node with such a
// backup does not wait for a cluster, but restores one.
bool has_handed_over(FileSystem& files, const std::string& directory);

// Deletes the backup, because the cluster `cluster_id` has sent this node its data. A backup from
// another cluster, or from before a handover, may be the only copy, so it is renamed instead and
// kept for the operator. Returns the new directory name, or an empty string.
Result<std::string> forget_put_away(FileSystem& files, const snapshot::DatabaseFiles& paths,
                                    const std::string& cluster_id);

}  // namespace rqlite::replica
