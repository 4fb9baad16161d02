#include "cluster/membership/leaver.h"

#include <algorithm>
#include <utility>

#include "cluster/membership/members_service.h"
#include "cluster/peer/peer_protocol.h"
#include "common/base/json_text.h"
#include "common/base/pause.h"
#include "common/net/client.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::membership {
namespace {

using namespace std::chrono_literals;

constexpr auto kRemovalCheckInterval = 10ms;

// Whether the failure may be temporary.
bool passes(Code code) {
  switch (code) {
    case Code::kNotLeader:
    case Code::kNoLeader:
    case Code::kUnavailable:
    case Code::kUnknown:
    case Code::kDeadline:
    case Code::kFull:
    case Code::kDiskFull:
      return true;
    case Code::kOk:
    case Code::kInvalid:
    case Code::kTooLarge:
    case Code::kFailed:
    case Code::kSuperseded:
    case Code::kDenied:
      return false;
  }
  return false;
}

constexpr std::size_t kLeaveAnswerBytesMax = 64 << 10;

Status remove_here(MembersService& members, const std::string& node_id, Nanos timeout) {
  const Awaited<Status> removed;
  members.remove(node_id, removed.taker());
  if (const auto status = removed.wait_for(timeout)) return *status;
  return {Code::kDeadline, "the removal takes too long"};
}

Status remove_at(const std::string& leader, net::Client& client, const net::HeaderFields& headers,
                 const std::string& node_id, Nanos timeout) {
  JsonMembers body;
  body.add("id", node_id);
  net::Call call{.address = leader,
                 .method = "DELETE",
                 .target = std::string(peer::kForwardPath) + "/remove",
                 .headers = headers,
                 .body = body.to_json(),
                 .timeout = timeout,
                 .connect_timeout = timeout};
  const net::CallResult result = client.fetch(std::move(call), kLeaveAnswerBytesMax);
  if (!result.response.ok()) return result.response.error();
  if (result.response->status == 200) return {};
  if (result.response->status == 401) return {Code::kInvalid, "unauthorized"};
  return peer::failure_of_leader(result.response->status, result.response->headers,
                                 result.response->body);
}

}  // namespace

Status LeaveLoop::run() {
  const Clock& clock = deps_.clock;
  const TimePoint deadline = clock.now() + options_.all_timeout;
  while (true) {
    Status status(Code::kNoLeader, "leader not found");
    const std::optional<replica::Leader> leader = find_leader(deadline);
    // The response to a removal may have been lost. Other members may not know of it yet, and need
    // this node's vote to elect a leader. So it stays until one confirms the removal or there is
    // none to ask, but not after the deadline.
    if (!deps_.is_member() && (!leader || clock.now() >= deadline)) return {};
    if (leader) {
      const Nanos left = std::max(deadline - clock.now(), Nanos(kRemovalCheckInterval));
      status = deps_.remove(*leader, std::min(options_.call_timeout, left));
    }
    if (status.ok()) {
      wait_until_seen();
      return {};
    }
    if (!passes(status.code()) || clock.now() >= deadline) return status;
    // Asks the new leader soon: it may want to leave too, and hand over itself.
    const bool has_handed_over = leader && leader->is_self && status.code() == Code::kNotLeader;
    const Nanos pause = has_handed_over ? kRemovalCheckInterval : options_.interval;
    (void)deps_.sleeper.sleep(std::min(pause, deadline - clock.now()));
  }
}

// Without a leader, the remaining members would still count this node.
std::optional<replica::Leader> LeaveLoop::find_leader(TimePoint deadline) {
  const TimePoint patience = std::min(deadline, deps_.clock.now() + options_.leader_timeout);
  while (true) {
    std::optional<replica::Leader> leader = deps_.leader();
    if (leader || !deps_.is_member() || deps_.clock.now() >= patience) return leader;
    (void)deps_.sleeper.sleep(kRemovalCheckInterval);
  }
}

// Bounded, because a removed node may never hear of its removal.
void LeaveLoop::wait_until_seen() {
  const TimePoint patience = deps_.clock.now() + options_.view_timeout;
  while (deps_.is_member() && deps_.clock.now() < patience) {
    (void)deps_.sleeper.sleep(kRemovalCheckInterval);
  }
}

Status leave_cluster(replica::ClusterMember& self, MembersService& members, net::Client& client,
                     const net::HeaderFields& headers, const Clock& clock) {
  using Leader = replica::Leader;
  const auto is_member = [&] { return self.membership().contains(self.raft_id()); };
  const auto find_leader = [&]() -> std::optional<Leader> {
    if (const std::optional<Leader> leader = self.leader()) return leader;
    if (is_member()) return std::nullopt;
    const std::optional<Leader> heir = self.heir();
    if (heir) self.pass_over(heir->id);
    return heir;
  };
  const auto remove = [&](const Leader& leader, Nanos timeout) {
    if (leader.is_self) return remove_here(members, self.node_id(), timeout);
    return remove_at(leader.member.raft_address, client, headers, self.node_id(), timeout);
  };
  Pause sleeper(clock);
  return LeaveLoop({}, {find_leader, remove, is_member, sleeper, clock}).run();
}

}  // namespace rqlite::membership
