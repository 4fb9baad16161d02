#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "cluster/port/cluster.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/status.h"
#include "rqlited/flags/options.h"
#include "storage/snapshot/database_files.h"

namespace rqlite::rqlited {

// Call this before an empty node founds a cluster by itself. It may be a member that lost its disk
// and was restarted with its first command line. Waits long enough for a leader that counts it as a
// member to call. Fails if one does; the text says what to do.
Status check_claims(const Options& options, port::Cluster& cluster, const Clock& clock,
                    const std::function<bool()>& stop_is_wanted);

// Waits until a member connects to this node, which it counts as a member, and returns its address.
// Empty: none has connected, although there was time for an election.
std::string wait_for_claim(const Options& options, port::Cluster& cluster, const Clock& clock,
                           const std::function<bool()>& stop_is_wanted);

// Call this before a node with data opens its store, unless it is being recovered. Fails if another
// process answers as this node at the address that the cluster has for it: only one of two
// processes with the same data may be the member. A node that has moved no longer answers there.
Status check_is_no_copy(const Options& options, port::Cluster& cluster, FileSystem& files,
                        const std::function<bool()>& stop_is_wanted);

// Call this before a node with data opens its store. If that data is from an older release than the
// previous one, this fails while another member still runs such a release. The node has then
// changed nothing, so it can go back.
Status check_releases_of_members(const Options& options, port::Cluster& cluster, FileSystem& files,
                                 const std::function<bool()>& stop_is_wanted);

// The cluster level of the last snapshot. Nullopt: the node has no cluster, or the store will say
// why the snapshot cannot be read.
std::optional<std::uint32_t> level_of_data(FileSystem& files, const snapshot::DatabaseFiles& paths);

// Fails if the data directory holds data of rqlite, which this program cannot read and would
// mistake for none. The text says how to migrate.
Status refuse_data_of_rqlite(FileSystem& files, const snapshot::DatabaseFiles& paths);

// Call this once the store is open: until then, earlier releases would take it for rqlite's data.
void keep_rqlite_out(FileSystem& files, const snapshot::DatabaseFiles& paths);

}  // namespace rqlite::rqlited
