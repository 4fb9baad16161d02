#pragma once

#include <chrono>
#include <optional>
#include <set>
#include <string>

#include "cluster/membership/counters.h"
#include "cluster/membership/join_probe.h"
#include "cluster/membership/membership_changer.h"
#include "cluster/peer/peer_protocol.h"
#include "common/base/clock.h"

namespace rqlite::membership {

// Decides, on the leader, about nodes that want to join. Blocks until the members agree to a
// change, but not for the joining node. Used by one thread.
class Admission {
 public:
  struct Answer {
    enum class Decision {
      kMember,      // is a member now
      kCatchingUp,  // will be a member: ask again
      kNotLeader,   // another node decides
      kRemoved,     // was a member; has to come back as a new node
      kRefused,
    } outcome = Decision::kRefused;
    std::string text;  // the reason, or the leader's address if known
  };

  // An answer from the joining node is valid for `believed`. Answers from other nodes may be twice
  // as old when JoinProbe last asked, however long that takes: name lookups may be slow. All
  // references must outlive this object.
  Admission(MembershipLog& membership_log, MembershipChanger& changer, const Clock& clock,
            Counters& counters, std::chrono::nanoseconds believed)
      : membership_log_(membership_log),
        changer_(changer),
        clock_(clock),
        counters_(counters),
        believed_(believed) {}

  // Nullopt: call JoinProbe::ask() first, then try again.
  std::optional<Answer> decide(JoinProbe& probe);

  // Notes that a non-voter has caught up.
  void note_caught_up(raft::RaftId id) { caught_up_.insert(id); }
  [[nodiscard]] bool has_caught_up(raft::RaftId id) const { return caught_up_.contains(id); }
  // Called while this node does not lead, because its notes get out of date.
  void forget();

 private:
  Answer refused(std::string why);
  std::optional<Answer> decide_known(JoinProbe& probe, const replica::Membership::Entry& entry);
  std::optional<Answer> decide_new(JoinProbe& probe, const replica::Membership& membership);
  Answer decide_removed(const peer::NodeIdentity& who);
  // Ok: no other process runs as this member.
  std::optional<Status> check_is_no_copy(JoinProbe& probe, const snapshot::Member& member) const;
  // The node that answered at a member's address. Null: that address has to be asked first.
  const Result<peer::NodeIdentity>* who_was_at(JoinProbe& probe, const std::string& address) const;
  // Ok: the joining node answers at its address.
  std::optional<Status> check_there(JoinProbe& probe) const;

  MembershipLog& membership_log_;
  MembershipChanger& changer_;
  const Clock& clock_;
  Counters& counters_;
  const std::chrono::nanoseconds believed_;
  std::set<raft::RaftId> caught_up_;     // non-voters that have caught up
  std::set<raft::RaftId> told_to_wait_;  // joining nodes that are to ask again
};

}  // namespace rqlite::membership
