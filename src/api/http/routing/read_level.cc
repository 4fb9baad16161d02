#include "api/http/routing/read_level.h"

#include <chrono>
#include <string>

#include "common/base/text.h"

namespace rqlite::http {
namespace {

// Whether this node is a read-only member that has the cluster's data. A node that was removed,
// that is joining, or whose database is being replaced may lack any part of it, for any time.
bool is_read_only_copy(replica::ClusterMember& member) {
  const replica::Membership membership = member.membership();
  const replica::Membership::Entry* self = membership.find(member.raft_id());
  return self != nullptr && !self->votes && !self->member.wants_vote && !member.is_joining() &&
         !member.is_damaged();
}

}  // namespace

execution::Level level_of(const net::Parameters& parameters, replica::ClusterMember& member) {
  return level_named(parameters.text("level", ""), member);
}

execution::Level level_named(std::string_view name, replica::ClusterMember& member) {
  const std::string lower = to_lower(name);
  if (lower == "none") return execution::Level::kNone;
  if (lower == "linearizable") return execution::Level::kLinearizable;
  if (lower == "strong") return execution::Level::kStrong;
  // Read-only members exist to serve reads.
  if (lower == "auto" && is_read_only_copy(member)) return execution::Level::kNone;
  return execution::Level::kWeak;
}

bool asks_for_strong(const net::Parameters& parameters) {
  return equal_ignoring_case(parameters.text("level", ""), "strong");
}

void ask_for_linearizable(net::Request& request) {
  for (auto& [name, value] : request.parameters.pairs()) {
    if (name == "level") value = "linearizable";
  }
  request.raw_query = request.parameters.to_query();
}

Nanos linearizable_timeout_of(const net::Parameters& parameters) {
  const Nanos timeout =
      parameters.duration("linearizable_timeout", execution::Query().linearizable_timeout);
  // Zero means one second, as clients expect.
  return timeout == Nanos(0) ? std::chrono::seconds(1) : timeout;
}

}  // namespace rqlite::http
