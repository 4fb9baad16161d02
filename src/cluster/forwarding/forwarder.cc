#include "cluster/forwarding/forwarder.h"

#include <chrono>

namespace rqlite::forwarding {

bool Forwarder::forwards(Repeat repeat) const {
  // A leader, too, gives an operator's command to the proxy, which follows a change of the leader.
  // So does a leader without a lease with a read, because the read may find another leader.
  const bool follows_leader =
      repeat == Repeat::kCommand || (repeat == Repeat::kRead && !self_.has_lease());
  if (!follows_leader && self_.leads_on()) return false;
  if (repeat != Repeat::kOnce) return proxy_.expects_leader();
  const std::optional<replica::Leader> leader = self_.leader();
  return leader && !leader->is_self;
}

Forwarder::Place Forwarder::place_of_ready_leader() const {
  if (self_.leads_on() && self_.is_ready()) return Place::kHere;
  return forwards(Repeat::kOnce) ? Place::kLeader : Place::kNotYet;
}

bool Forwarder::reads_on_follower(execution::Level level, Nanos timeout) const {
  // If this node does not catch up, half of the time is left for forwarding.
  return level == execution::Level::kLinearizable && timeout >= 2 * FollowerReads::kWaitMax &&
         follower_reads_.is_available();
}

bool Forwarder::may_move_on(const Status& why) const {
  return is_for_next_leader(why, self_.leads_on());
}

void Forwarder::await_next_leader(TimePoint deadline, const std::function<void(bool)>& then) {
  // No event marks the end of a leadership transfer that has failed.
  constexpr std::chrono::milliseconds kPollInterval{10};
  const bool polls = client_.later(kPollInterval, [this, deadline, then] {
    if (clock_.now() >= deadline || !proxy_.expects_leader()) return then(false);
    const std::optional<replica::Leader> leader = self_.leader();
    if (leader && (!leader->is_self || self_.leads_on())) return then(true);
    await_next_leader(deadline, then);
  });
  if (!polls) then(false);
}

net::Call Forwarder::addressed(net::Call call, const std::string& address) const {
  call.address = address;
  call.headers = headers_();
  return call;
}

}  // namespace rqlite::forwarding
