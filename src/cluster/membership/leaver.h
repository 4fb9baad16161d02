#pragma once

#include <functional>
#include <optional>
#include <string>

#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/status.h"
#include "common/net/header_fields.h"
#include "storage/replica/members/cluster_view.h"

namespace rqlite::net {
class Client;
}  // namespace rqlite::net
namespace rqlite::replica {
class ClusterMember;
}  // namespace rqlite::replica

namespace rqlite::membership {

// Asks the leader to remove this node, until it succeeds, is refused for good, or takes too long.
// Other nodes may leave at the same time, even the leader, so it retries after temporary failures.
// Removing a node twice does no harm.
//
// Blocks. Has no thread, clock or socket of its own.
class LeaveLoop {
 public:
  struct Options {
    Nanos interval{std::chrono::milliseconds(250)};  // between attempts
    Nanos leader_timeout{std::chrono::seconds(5)};   // until one is known
    Nanos call_timeout{std::chrono::seconds(5)};
    Nanos all_timeout{std::chrono::seconds(10)};
    // How long to wait until this node has seen its removal.
    Nanos view_timeout{std::chrono::seconds(5)};
  };
  struct Dependencies {
    // The leader. For a removed node: another member each time, which may lead.
    std::function<std::optional<replica::Leader>()> leader;
    // Asks the leader, which may be this node, to remove this node; waits at most this long. A
    // leader cannot remove itself: at most it hands over leadership, and returns kNotLeader.
    std::function<Status(const replica::Leader&, Nanos)> remove;
    // According to the log entries that this node has applied.
    std::function<bool()> is_member;
    Sleeper& sleeper;  // never woken
    const Clock& clock;
  };

  // What `deps` refers to must outlive it.
  LeaveLoop(Options options, Dependencies deps) : options_(options), deps_(std::move(deps)) {}

  // Ok: the remaining members have agreed on the removal. Otherwise this node may still be a
  // member.
  Status run();

 private:
  [[nodiscard]] std::optional<replica::Leader> find_leader(TimePoint deadline);
  void wait_until_seen();

  const Options options_;
  const Dependencies deps_;
};

class MembersService;

// Removes this node from its cluster before it stops, so that it does not count as missing. Runs a
// LeaveLoop, and returns its result. Blocks. `headers` are those of requests to the leader: the
// cluster, and credentials.
Status leave_cluster(replica::ClusterMember& self, MembersService& members, net::Client& client,
                     const net::HeaderFields& headers, const Clock& clock);

}  // namespace rqlite::membership
