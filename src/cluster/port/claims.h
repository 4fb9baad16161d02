#pragma once

#include <optional>
#include <set>
#include <string>

#include "common/base/mutex.h"
#include "common/net/message.h"
#include "storage/raft/types.h"

namespace rqlite::port {

// Notes when a member of another cluster takes this node for a member of its own. Then this node
//   - has lost its disk, and founded a cluster before the others were started, or
//   - was recovered into a cluster of its own, and members of the old one still run. They may be a
//     majority there, so that both clusters take writes.
//
// Thread-safe.
class Claims {
 public:
  struct Claim {
    std::string address;  // of the member that has connected
    std::string cluster_id;
  };

  // `stream` is refused because it names another cluster. It is no claim if it is for another node
  // ID, whose address this node has taken over, or for this node's Raft id: then this node has left
  // that cluster by a recovery, which is logged once for each sender.
  void note(const net::Request& stream, raft::RaftId self, const std::string& node_id)
      EXCLUDES(mutex_);
  // The last claim since the last call. Members that go on to claim this node connect again soon.
  [[nodiscard]] std::optional<Claim> take() EXCLUDES(mutex_);

 private:
  void warn_of_old_cluster(const std::string& address) EXCLUDES(mutex_);

  Mutex mutex_;
  std::set<std::string> left_behind_ GUARDED_BY(mutex_);  // their addresses
  std::optional<Claim> last_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::port
