#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/membership/counters.h"
#include "cluster/membership/membership_changer.h"
#include "common/base/clock.h"

namespace rqlite::membership {

// Promotes and demotes members, as the leader.
//
// Either change can leave a cluster without a quorum, and so unable to take it back. So each begins
// with a new log entry, and waits until a majority of the future voters has it, and the member that
// is promoted. The wait does not block the thread, which is that of MembersService.
class RoleChanges {
 public:
  struct Change {
    std::string node_id;
    bool votes = false;
    TimePoint deadline;
    // Called once. kNotLeader: another node has to decide. kInvalid: the change is refused.
    std::function<void(const Status&)> then;
  };

  // What is passed by reference must outlive *this. `hand_over` makes another voter the leader.
  RoleChanges(MembershipLog& log, MembershipChanger& changer, const Clock& clock,
              Counters& counters, std::function<Status()> hand_over)
      : log_(log),
        changer_(changer),
        clock_(clock),
        counters_(counters),
        hand_over_(std::move(hand_over)) {}

  void begin(Change change);
  // Tries the waiting changes again. Call it several times a second.
  void look();
  void refuse_all();

 private:
  struct Waiting : Change {
    raft::Index barrier = {};  // the entry that members must have; zero: not written yet
  };

  // Nullopt: the change must wait.
  std::optional<Status> attempt(Waiting& change);
  // What the change waits for; empty: nothing.
  [[nodiscard]] std::string obstacle(const Waiting& change, raft::RaftId id,
                                     const replica::Membership& membership) const;

  MembershipLog& log_;
  MembershipChanger& changer_;
  const Clock& clock_;
  Counters& counters_;
  const std::function<Status()> hand_over_;
  std::vector<Waiting> waiting_;  // each belongs to a client's connection
};

}  // namespace rqlite::membership
