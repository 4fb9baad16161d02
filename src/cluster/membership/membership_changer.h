#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/pause.h"
#include "storage/command/release.h"
#include "storage/replica/consensus.h"
#include "storage/replica/members/cluster_view.h"
#include "storage/replica/members/membership.h"

namespace rqlite::membership {

// The part of this node's store that membership changes need. Thread-safe.
class MembershipLog {
 public:
  using Done = std::function<void(const Status&)>;
  virtual ~MembershipLog() = default;
  [[nodiscard]] virtual raft::RaftId raft_id() = 0;
  [[nodiscard]] virtual std::optional<replica::Leader> leader() = 0;
  [[nodiscard]] virtual replica::Membership membership() = 0;
  [[nodiscard]] virtual bool was_member(raft::RaftId id) = 0;
  [[nodiscard]] virtual raft::Core::Status raft_status() = 0;
  // Like the methods of Store and Consensus with these names. Callbacks may run on this stack, or
  // later on any thread.
  virtual std::function<bool()> change_members(raft::ChangeKind kind,
                                               const replica::MembershipChange& change,
                                               Done done) = 0;
  virtual void matches(std::vector<raft::RaftId> members,
                       std::function<void(const replica::Consensus::Matches&)> then) = 0;
  virtual void when_applied(raft::Index index, Nanos timeout, Done then) = 0;
  virtual void transfer(raft::RaftId to) = 0;
  virtual void leaves_as_leader() = 0;
  // This node's release, with the cluster's level.
  [[nodiscard]] virtual command::Release release() = 0;
  // Whether the cluster has its secret.
  [[nodiscard]] virtual bool has_secret() = 0;
  // Proposes the log entry that raises the level, and that brings the secret if there is none.
  virtual void raise_level(std::uint32_t level) = 0;
  // Proposes a log entry that changes nothing; calls `done` when it is applied here.
  virtual void put_barrier(Done done) = 0;
  // Asks a majority whether this node leads.
  virtual void confirm(std::unique_ptr<raft::Read> read) = 0;
};

// Changes the membership, and asks the cluster what the leader has to know for that. Blocks. Used
// by one thread.
class MembershipChanger {
 public:
  // Stopping `pause` ends all waits; it is shared with callbacks that come too late. `timeout` is
  // that of each operation. `membership_log` and `clock` must outlive it.
  MembershipChanger(MembershipLog& membership_log, const Clock& clock, std::shared_ptr<Pause> pause,
                    std::chrono::nanoseconds timeout)
      : membership_log_(membership_log),
        clock_(clock),
        pause_(std::move(pause)),
        timeout_(timeout) {}

  // Ok: this node leads, and has applied all membership changes from before its term. Otherwise
  // kNotLeader, kNoLeader, or the reason why that is unknown.
  [[nodiscard]] Status leads();
  // Ok: a majority has confirmed that this node leads, and everything committed before is applied
  // here.
  [[nodiscard]] Status confirm();
  // Ok: the change is done. Waits while another change is in progress.
  [[nodiscard]] Status change(raft::ChangeKind kind, const replica::MembershipChange& change);
  // Ok: a majority knows, even after a crash, that everything applied here is committed. The commit
  // index that this node sends anyway is not enough: it may crash before another node has that.
  [[nodiscard]] Status make_known();
  // How far the log of each member is known to match this one. Empty: this node stops.
  [[nodiscard]] replica::Consensus::Matches matches(const replica::Membership& membership) const;

 private:
  MembershipLog& membership_log_;
  const Clock& clock_;
  const std::shared_ptr<Pause> pause_;
  const std::chrono::nanoseconds timeout_;
  raft::Term known_term_;  // for which this node knows its members
};

// The error for callers that still wait when this node stops.
Status stopping();

}  // namespace rqlite::membership
