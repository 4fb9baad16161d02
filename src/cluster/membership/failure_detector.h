#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "storage/raft/types.h"
#include "storage/replica/members/membership.h"

namespace rqlite::membership {

// Measures how long a leader has heard nothing from each member, in time in which it could listen.
//
// The count starts when this node becomes the leader, or when the member joins. A late look means
// that this node itself was stopped or busy, so the delay does not count as silence. If it took
// more than a tenth of a member's allowance, that member's count restarts. (A shorter delay does
// not restart it, or a leader that is often a little late would never remove a member.)
//
// Holds no thread, lock or clock: the caller passes the time in. Not thread-safe.
class FailureDetector {
 public:
  // When a member was last heard from; TimePoint(): never.
  using HeardAt = std::function<TimePoint(raft::RaftId)>;
  // How long a member may be silent; zero: forever.
  using Allowed = std::function<std::chrono::nanoseconds(const replica::Membership::Entry&)>;
  struct Options {
    std::chrono::nanoseconds look_every{std::chrono::milliseconds(100)};  // between looks
    // A member that is silent for longer is reported as missed.
    std::chrono::nanoseconds missed_after{std::chrono::seconds(5)};
  };
  // A member that is missed from now on, or was heard from again.
  struct Change {
    raft::RaftId id;
    bool is_missed = false;
  };

  FailureDetector(raft::RaftId self, Options options, HeardAt heard_at, Allowed allowed);

  // Called regularly while this node leads, in `term`.
  std::vector<Change> look(raft::Term term, const replica::Membership& members, TimePoint now);
  // How long the member has been silent, as of the last look.
  [[nodiscard]] std::chrono::nanoseconds of(raft::RaftId id) const;
  // Forgets nodes that are no members, so that their count restarts if they join again.
  void keep_only(const replica::Membership& members);
  // Called while this node does not lead.
  void forget();

 private:
  struct Member {
    TimePoint since;  // when its silence began
    bool is_missed = false;
  };
  // Does not count `late`, in which this node could not listen.
  void pass_over(Member& member, std::chrono::nanoseconds late, std::chrono::nanoseconds allowed);

  const raft::RaftId self_;
  const Options options_;
  const HeardAt heard_at_;
  const Allowed allowed_;
  raft::Term term_;
  TimePoint looked_at_{};  // TimePoint(): not yet
  std::map<raft::RaftId, Member> members_;
};

// Notices that no leader has been known for long.
//
// Holds no clock: the caller passes the time in. Not thread-safe.
class LeaderWatch {
 public:
  explicit LeaderWatch(std::chrono::nanoseconds patience) : patience_(patience) {}

  // Whether to report that now: once, until there is a leader again.
  bool look(bool has_leader, TimePoint now);

 private:
  const std::chrono::nanoseconds patience_;
  std::optional<TimePoint> since_;
  bool was_told_ = false;
};

// Explains why the node `self`, at `address`, has known no leader for `time`. `reached`: the other
// members that it is connected to.
std::string why_no_leader(std::chrono::nanoseconds time, raft::RaftId self,
                          const std::string& address, const replica::Membership& membership,
                          const std::set<raft::RaftId>& reached);

}  // namespace rqlite::membership
