#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "cluster/membership/admission.h"
#include "cluster/membership/counters.h"
#include "cluster/membership/failure_detector.h"
#include "cluster/membership/jobs.h"
#include "cluster/membership/join_probe.h"
#include "cluster/membership/membership_changer.h"
#include "cluster/membership/role_changes.h"
#include "cluster/peer/peer_protocol.h"
#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/thread.h"
#include "common/net/client.h"
#include "storage/replica/members/membership.h"

namespace rqlite::membership {

// Changes the membership as the leader: lets nodes join, changes their roles, removes them, hands
// over leadership. While this node leads, it also makes voters of members that have caught up, and
// removes members that were silent for too long.
//
// Does one thing at a time, on a thread of its own, which waits for other nodes and for the log.
// All waits have a timeout, and end at stop(). Thread-safe.
class MembersService {
 public:
  struct Options {
    // How other nodes are to know this one. An empty address: as they do.
    std::string node_id;
    std::string raft_address;
    // How long another node may take to identify itself. A joining node waits for that twice.
    std::chrono::nanoseconds connect_timeout{std::chrono::seconds(30)};
    // How long a change may take to be committed.
    std::chrono::nanoseconds change_timeout{std::chrono::seconds(10)};
    // How long the next leader may take to be elected.
    std::chrono::nanoseconds transfer_timeout{std::chrono::seconds(1)};
    // Members that are silent for longer are removed; zero: never.
    std::chrono::nanoseconds reap_voters_after{0};
    std::chrono::nanoseconds reap_readers_after{0};
    // Members that are silent for longer are named in the log.
    std::chrono::nanoseconds missed_after{std::chrono::seconds(5)};
    // Called several times a second on the service's thread, for other periodic work.
    std::function<void()> on_look;
  };
  using HeardAt = FailureDetector::HeardAt;

  // What is passed by reference must outlive it.
  MembersService(MembershipLog& membership_log, net::Client& client, const Clock& clock,
                 Counters& counters, Options options, HeardAt heard_at);
  ~MembersService();

  using Joined = Admission::Answer;
  void join(peer::JoinRequest request, std::function<void(const Joined&)> then);

  // kNotLeader: another node has to decide; this one may have handed over leadership for that.
  // Removing a node that is no member succeeds.
  using Done = std::function<void(const Status&)>;
  void remove(const std::string& node_id, const Done& then);
  void change_role(const RoleChanges::Change& change);
  // Hands over leadership to this node; empty: to the voter with the most log entries.
  void hand_over(std::string node_id, Done then);

  // Ends the thread and its waits, and refuses the jobs that are left.
  void stop();

 private:
  void run();
  void decide(const std::shared_ptr<JoinProbe>& probe,
              const std::function<void(const Joined&)>& then);
  // The periodic work of a leader.
  void look_after_members();
  // Updates this node's ID and address in the membership if it is the only voter: no other node
  // could do that. In any other cluster it joins again, and the voters check whether they reach it.
  Status make_itself_known();
  // Raises the cluster's level by one if all members support it. Asks them at intervals. Up to
  // command::kLevelServed, it need not ask.
  void raise_level();
  void raise_if_all_support_it(JoinProbe& levels, std::uint32_t level);
  void promote(const replica::Membership& membership);
  // Logs members that are missed, or heard from again.
  void listen(const replica::Membership& membership);
  // Removes one member that was silent for too long. This takes time, so the next look decides
  // about the others.
  void reap(const replica::Membership& membership);
  // Zero: never.
  [[nodiscard]] std::chrono::nanoseconds reap_after(const replica::Membership::Entry& entry) const;

  Status remove_now(const std::string& node_id);
  Status hand_over_now(const std::string& node_id);
  Status transfer(raft::RaftId to);

  MembershipLog& membership_log_;
  net::Client& client_;
  const Clock& clock_;
  Counters& counters_;
  const Options options_;

  // Shared with callbacks that come too late.
  const std::shared_ptr<Pause> pause_;

  // Used by the thread.
  MembershipChanger changer_;
  Admission admission_;
  RoleChanges role_changes_;
  FailureDetector detector_;
  int probes_ = 0;  // in flight
  bool asks_for_levels_ = false;
  TimePoint levels_asked_at_{};
  std::string level_kept_by_;    // as last logged
  std::string unknown_because_;  // as last logged
  raft::Index commit_before_;    // at the last look

  const std::shared_ptr<Jobs> jobs_;
  Thread thread_;
};

}  // namespace rqlite::membership
