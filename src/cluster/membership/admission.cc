#include "cluster/membership/admission.h"

#include <map>
#include <utility>

#include "common/base/log.h"

namespace rqlite::membership {
namespace {

std::string kind_of(bool votes) { return votes ? "voter" : "non-voter"; }

}  // namespace

Admission::Answer Admission::refused(std::string why) {
  counters_.rejected_joins++;
  return {Answer::Decision::kRefused, std::move(why)};
}

std::optional<Admission::Answer> Admission::decide(JoinProbe& probe) {
  const std::optional<replica::Leader> leader = membership_log_.leader();
  if (!leader) return Answer{Answer::Decision::kNotLeader, ""};
  if (!leader->is_self) return Answer{Answer::Decision::kNotLeader, leader->member.raft_address};
  if (!changer_.leads().ok()) return Answer{Answer::Decision::kNotLeader, ""};
  if (const Status status =
          command::check_release(probe.request().identity.release, membership_log_.release());
      !status.ok()) {
    return refused(status.text());
  }
  const replica::Membership membership = membership_log_.membership();
  const replica::Membership::Entry* entry = membership.find(probe.request().identity.raft_id);
  return entry == nullptr ? decide_new(probe, membership) : decide_known(probe, *entry);
}

std::optional<Admission::Answer> Admission::decide_known(JoinProbe& probe,
                                                         const replica::Membership::Entry& entry) {
  const peer::JoinRequest& request = probe.request();
  const peer::NodeIdentity& who = request.identity;
  if (entry.member.node_id != who.node_id || entry.member.raft_address != request.raft_address) {
    // A member whose name or address has changed.
    if (const auto other = membership_log_.membership().find_node(who.node_id);
        other && *other != who.raft_id) {
      return refused("node ID " + who.node_id + " is in use by another node");
    }
    for (const auto& check : {check_is_no_copy(probe, entry.member), check_there(probe)}) {
      if (!check) return std::nullopt;
      if (!check->ok()) return refused(check->text());
    }
    snapshot::Member member = entry.member;
    member.node_id = who.node_id;
    member.raft_address = request.raft_address;
    const auto kind = entry.votes ? raft::ChangeKind::kAddVoter : raft::ChangeKind::kAddLearner;
    if (Status status = changer_.change(kind, {who.raft_id, member}); !status.ok()) {
      return refused(status.text());
    }
    counters_.removed_before_joins++;
    counters_.joins++;
    log("store", "node with ID {}, at {}, joined successfully as {}", member.node_id,
        member.raft_address, kind_of(entry.votes));
    return Answer{Answer::Decision::kMember, ""};
  }
  if (entry.votes || (!entry.member.wants_vote && caught_up_.contains(who.raft_id))) {
    // A node that was told to ask again has just joined: its request was not ignored.
    if (told_to_wait_.erase(who.raft_id) == 0) counters_.ignored_joins++;
    return Answer{Answer::Decision::kMember, ""};
  }
  told_to_wait_.insert(who.raft_id);
  return Answer{Answer::Decision::kCatchingUp, ""};
}

std::optional<Admission::Answer> Admission::decide_new(JoinProbe& probe,
                                                       const replica::Membership& membership) {
  const peer::JoinRequest& request = probe.request();
  const peer::NodeIdentity& who = request.identity;
  // No two members ever have the same Raft id, so this holds even for a node that was removed
  // before it had any data.
  if (!request.cluster_id.empty() || membership_log_.was_member(who.raft_id))
    return decide_removed(who);
  // The members that it replaces: those with its node ID or its address. They must be gone.
  std::map<raft::RaftId, snapshot::Member> replaced;
  bool all_known = true;
  for (const auto& [id, entry] : membership.entries()) {
    const bool same_address = entry.member.raft_address == request.raft_address;
    if (!same_address && entry.member.node_id != who.node_id) continue;
    if (id == membership_log_.raft_id()) {
      return refused("node ID " + who.node_id + " or address " + request.raft_address +
                     " is the leader's");
    }
    // Such a node needs a lesser permission, and the cluster would be left with fewer voters.
    if (!request.wants_vote && (entry.votes || entry.member.wants_vote)) {
      return refused("a read-only node cannot replace the voter " + entry.member.node_id + " at " +
                     entry.member.raft_address +
                     ": give it another node ID and address, or remove that voter first");
    }
    if (!same_address) {
      const Result<peer::NodeIdentity>* old = who_was_at(probe, entry.member.raft_address);
      all_known = all_known && old != nullptr;
      if (old != nullptr && old->ok() && (*old)->raft_id == id) {
        return refused("node ID " + who.node_id + " is in use by a live node at " +
                       entry.member.raft_address);
      }
    }
    replaced.emplace(id, entry.member);
  }
  if (!all_known) return std::nullopt;
  // Checked last: the new node may have given up while the old one had time to answer, and no
  // member is removed for a node that is gone.
  const std::optional<Status> there = check_there(probe);
  if (!there) return std::nullopt;
  if (!there->ok()) return refused(there->text());
  for (const auto& [id, member] : replaced) {
    if (Status status = changer_.change(raft::ChangeKind::kRemove, {id, member}); !status.ok()) {
      return refused(status.text());
    }
    counters_.removed_before_joins++;
    log("store", "removed node with ID {}, at {}: another node replaces it", member.node_id,
        member.raft_address);
  }
  const snapshot::Member member{who.node_id, request.raft_address, request.wants_vote};
  const Status status = changer_.change(raft::ChangeKind::kAddLearner, {who.raft_id, member});
  if (!status.ok()) return refused(status.text());
  if (!request.wants_vote) {
    counters_.joins++;
    log("store", "node with ID {}, at {}, joined successfully as non-voter", who.node_id,
        request.raft_address);
  }
  told_to_wait_.insert(who.raft_id);
  return Answer{Answer::Decision::kCatchingUp, ""};
}

// A node gives up its data when it hears kRemoved, so the answer must be certain. A deposed leader,
// or one that has not applied all entries committed before its term, could be wrong.
Admission::Answer Admission::decide_removed(const peer::NodeIdentity& who) {
  if (!changer_.confirm().ok()) return {Answer::Decision::kNotLeader, ""};
  if (membership_log_.membership().contains(who.raft_id))
    return {Answer::Decision::kCatchingUp, ""};
  return {Answer::Decision::kRemoved, "this node was removed from the cluster"};
}

// Only one of two processes with the same data may be the member: they do not know of each other,
// and one would break the other's promises. A node that has moved no longer answers at its old
// address, or answers there as the same process, which then has two addresses.
std::optional<Status> Admission::check_is_no_copy(JoinProbe& probe,
                                                  const snapshot::Member& member) const {
  const peer::NodeIdentity& who = probe.request().identity;
  const Result<peer::NodeIdentity>* found = who_was_at(probe, member.raft_address);
  if (found == nullptr) return std::nullopt;
  if (!found->ok() || (*found)->raft_id != who.raft_id || (*found)->process == who.process) {
    return Status();
  }
  return Status(Code::kUnavailable, "node ID " + member.node_id + " is in use by a live node at " +
                                        member.raft_address +
                                        ", and this one has its data, or a copy of it");
}

const Result<peer::NodeIdentity>* Admission::who_was_at(JoinProbe& probe,
                                                        const std::string& address) const {
  return probe.who_is_at(address, probe.last_asked() - 2 * believed_);
}

std::optional<Status> Admission::check_there(JoinProbe& probe) const {
  const peer::JoinRequest& request = probe.request();
  const Result<peer::NodeIdentity>* found =
      probe.who_is_at(request.raft_address, clock_.now() - believed_);
  if (found == nullptr) return std::nullopt;
  if (!found->ok()) return found->error();
  const peer::NodeIdentity& who = request.identity;
  if ((*found)->raft_id == who.raft_id && (*found)->process == who.process) return Status();
  return Status(Code::kUnavailable, "another node answers at " + request.raft_address);
}

void Admission::forget() {
  caught_up_.clear();
  told_to_wait_.clear();
}

}  // namespace rqlite::membership
