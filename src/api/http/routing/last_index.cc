#include "api/http/routing/last_index.h"

#include <memory>
#include <utility>
#include <vector>

#include "cluster/forwarding/read_index.h"
#include "cluster/port/cluster.h"
#include "storage/replica/database.h"
#include "storage/replica/store.h"

namespace rqlite::http {

void find_last_index(LocalNode& node, std::function<void(const Result<raft::Index>&)> then) {
  if (node.member().is_leader()) {
    std::vector<std::unique_ptr<raft::Read>> reads;
    reads.push_back(forwarding::index_read(node.clock(), std::move(then)));
    return node.store()->consensus().read(std::move(reads));
  }
  if (!node.member().has_leader()) return then(Status(Code::kNoLeader, "leader not found"));
  auto tell = [&database = node.database(), then = std::move(then)](bool is_current) {
    if (is_current) return then(database.applied_index());
    then(Status(Code::kUnavailable, "this node cannot catch up with the leader"));
  };
  forwarding::Forwarder& forwarder = node.cluster()->forwarder();
  if (!forwarder.reads_on_follower(execution::Level::kLinearizable, Nanos::max()))
    return tell(false);
  forwarder.catch_up(std::move(tell));
}

}  // namespace rqlite::http
