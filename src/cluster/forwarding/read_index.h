#pragma once

#include <memory>
#include <string>

#include "cluster/forwarding/follower_reads.h"
#include "cluster/peer/routes.h"
#include "common/base/clock.h"
#include "common/net/client.h"
#include "storage/raft/read_rounds.h"

namespace rqlite::replica {
class Store;
}  // namespace rqlite::replica

namespace rqlite::forwarding {

// The question of FollowerReads on the wire.

// Asks the leader at `address`.
void fetch_read_index(net::Client& client, std::string address, net::HeaderFields headers,
                      FollowerReads::OnIndex then);

// The leader's side. `store` and `clock` must outlive the port's requests.
void add_read_index_route(peer::Routes& routes, replica::Store& store, const Clock& clock);

// What that route gives the Raft driver: a read that only reports its index.
std::unique_ptr<raft::Read> index_read(const Clock& clock, FollowerReads::OnIndex then);

}  // namespace rqlite::forwarding
