#include "cluster/membership/role_changes.h"

#include <cstddef>
#include <string>

#include "common/base/log.h"
#include "storage/command/level.h"

namespace rqlite::membership {

void RoleChanges::begin(Change change) {
  waiting_.push_back({std::move(change)});
  look();
}

void RoleChanges::look() {
  for (Waiting& change : std::exchange(waiting_, {})) {
    if (const std::optional<Status> outcome = attempt(change)) {
      change.then(*outcome);
    } else {
      waiting_.push_back(std::move(change));
    }
  }
}

void RoleChanges::refuse_all() {
  for (const Waiting& change : std::exchange(waiting_, {})) change.then(stopping());
}

std::optional<Status> RoleChanges::attempt(Waiting& change) {
  RETURN_IF_ERROR(changer_.leads());
  const replica::Membership membership = log_.membership();
  const std::optional<raft::RaftId> id = membership.find_node(change.node_id);
  if (!id) return invalid("node not found in cluster");
  auto [member, votes] = *membership.find(*id);
  if (votes == change.votes && member.wants_vote == change.votes) {
    (change.votes ? counters_.ignored_promotes : counters_.ignored_demotes)++;
    return Status();
  }
  if (votes && !change.votes && membership.voters() == 1)
    return invalid("need at least one voter in configuration");
  if (change.barrier == raft::Index()) {
    RETURN_IF_ERROR(changer_.make_known());
    change.barrier = log_.raft_status().commit;
  }
  if (const std::string why = obstacle(change, *id, membership); !why.empty()) {
    if (clock_.now() < change.deadline) return std::nullopt;
    return invalid(why);
  }
  if (*id == log_.raft_id()) {
    RETURN_IF_ERROR(hand_over_());
    return Status(Code::kNotLeader, "not leader");
  }
  member.wants_vote = change.votes;
  member.is_demoted = votes && !change.votes;
  RETURN_IF_ERROR(changer_.change(
      change.votes ? raft::ChangeKind::kAddVoter : raft::ChangeKind::kAddLearner, {*id, member}));
  (change.votes ? counters_.promotes : counters_.demotes)++;
  log("store", "node with ID {} is now a {}", member.node_id, change.votes ? "voter" : "non-voter");
  // A demoted node may be switched off as soon as the caller has the response.
  return changer_.make_known();
}

std::string RoleChanges::obstacle(const Waiting& change, raft::RaftId id,
                                  const replica::Membership& membership) const {
  const replica::Consensus::Matches matches = changer_.matches(membership);
  std::size_t voters = 0;
  std::size_t current = 0;
  for (const auto& [each, matched] : matches) {
    if (each == id ? !change.votes : !membership.find(each)->votes) continue;
    voters++;
    if (matched >= change.barrier) {
      current++;
    } else if (each == id) {
      return "node " + change.node_id + " has not caught up with the leader";
    }
  }
  return 2 * current > voters ? "" : "no majority of the remaining voters has caught up";
}

}  // namespace rqlite::membership
