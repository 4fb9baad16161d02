#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cluster/port/cluster.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "rqlited/flags/options.h"
#include "storage/replica/store.h"
#include "storage/replica/store_options.h"
#include "storage/snapshot/database_files.h"

namespace rqlite::rqlited {

// What `raft/peers.json` tells a node to do. An operator writes it when a cluster has lost its
// quorum; a deployment may put it on every node, and again before each start.
struct PeersFile {
  // For a node with data: it continues with these peers.
  std::optional<replica::Store::Options::Recovery> recovery;
  // For a node without data: it joins one of these addresses.
  std::vector<std::string> join;
  // How many voters the file lists, for a node without data. Only if all of them have none either,
  // they found a cluster together.
  std::uint64_t founders = 0;
  // Whether the node's last start was a recovery with the same peers. Either the cluster has lost
  // its majority again, or a deployment has put the file back.
  bool is_repeated = false;
};

// Both are empty if there is no file, or if the node has already done what it says. Fails if no
// cluster can consist of these peers; the file stays.
Result<PeersFile> read_peers_file(FileSystem& files, const snapshot::DatabaseFiles& paths);

// Decides whether a node with data really has to be recovered, and cancels the recovery otherwise:
// if the file lists the members that the cluster has, or if the cluster has a leader. A recovery
// would only separate this node from the others. A repeated recovery needs more: the listed peers
// are no majority of the voters, no majority answers, and the node has no -bootstrap-expect.
//
// Asks each peer for its Raft id: a peer that has lost its data is not a member of the recovered
// cluster until it joins. With -bootstrap-expect, the nodes start together, so this waits for peers
// that do not answer yet. Call it before the store opens.
Status check_recovery(PeersFile& file, const Options& options, port::Cluster& cluster,
                      FileSystem& files, const Clock& clock,
                      const std::function<bool()>& stop_is_wanted);

}  // namespace rqlite::rqlited
