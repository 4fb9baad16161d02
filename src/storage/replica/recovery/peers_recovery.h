#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/slot_file.h"
#include "common/base/status.h"
#include "storage/raft/types.h"
#include "storage/replica/members/membership.h"
#include "storage/replica/recovery/offline_store.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/snapshot_record.h"
#include "storage/snapshot/snapshotter.h"

namespace rqlite::replica {

// A member of the recovered cluster, as the operator specified it.
struct RecoveredPeer {
  std::string node_id;
  std::string raft_address;
  bool votes = true;
  // The Raft id of the node that answers at that address now, if known.
  std::optional<raft::RaftId> answers_as = std::nullopt;
};

// The node that runs the recovery.
struct RecoveringNode {
  raft::RaftId raft_id;
  std::string node_id;
  std::string raft_address;
};

// Recovers a node whose cluster has lost its majority, with members that the operator specifies. It
// applies the whole log, committed or not, takes a snapshot at the last entry with the new members,
// and empties the log.
//
// Each surviving node runs this by itself with the same list of members. The nodes form one cluster
// only if their data was the same. So the new cluster id is derived from the old one, the last
// entry, the skipped requests and the members: logs of one cluster that end with the same index and
// term are equal. A node with another log tail, or one that was not recovered, gets or keeps
// another id, and the members refuse it.
//
// A peer must be a known member, by node id or, if that has changed, by address. Others are left
// out and have to join. So is a member at whose address another node answers: it has lost its data.
//
// One record makes the recovery durable. After an earlier crash nothing has changed; after a later
// one, the next run detects that the recovery is done. Blocks; the store must not be open.
class PeersRecovery {
 public:
  struct Options {
    RecoveringNode node;
    std::vector<RecoveredPeer> peers;
    std::string file;             // that lists the peers
    std::string done_file;        // its name after the recovery
    OfflineStore::Options store;  // with the Raft id of `node`
  };

  // `slot` holds `record`, which is complete. All but `options` must outlive it.
  PeersRecovery(Options options, FileSystem& files, const snapshot::DatabaseFiles& paths,
                SlotFile& slot, const Clock& clock)
      : options_(std::move(options)), files_(files), paths_(paths), slot_(slot), clock_(clock) {}

  // On failure (invalid peers, or a disk error) the file stays.
  Status run(const snapshot::SnapshotRecord& record);

 private:
  // Returns `state` as that of a new cluster of the peers.
  [[nodiscard]] Result<snapshot::AppliedState> with_peers(snapshot::AppliedState state) const;
  // Identifies a record as the result of this recovery.
  [[nodiscard]] std::string mark_of(const std::string& cluster_id, raft::Index index) const;

  const Options options_;
  FileSystem& files_;
  const snapshot::DatabaseFiles& paths_;
  SlotFile& slot_;
  const Clock& clock_;
};

// Whether a cluster of `members` has to be recovered to consist of `peers`. A deployment may name
// the same members at each start; then the answer is yes only if most voters have lost their data.
// Nullopt: too few peers have answered to know that. `self` is this node, which has its data.
std::optional<bool> must_recover(const std::vector<RecoveredPeer>& peers, const Membership& members,
                                 raft::RaftId self);

// The node remembers the peers of its last recovery or join. If the same list is there at the next
// start, a deployment has put the file back, and the node must not recover again: that would split
// it from the others.

// Whether this node ever belonged to a cluster. True if that is unreadable, so that the store
// reports it.
bool has_data(FileSystem& files, const snapshot::DatabaseFiles& paths);

// Durable.
Status remember_recovered_peers(FileSystem& files, const snapshot::DatabaseFiles& paths,
                                const std::vector<RecoveredPeer>& peers);
bool remembers_recovered_peers(FileSystem& files, const snapshot::DatabaseFiles& paths,
                               const std::vector<RecoveredPeer>& peers);
Status forget_recovered_peers(FileSystem& files, const snapshot::DatabaseFiles& paths);

// Equal for equal peers in the same order.
std::string to_text(const std::vector<RecoveredPeer>& peers);

}  // namespace rqlite::replica
