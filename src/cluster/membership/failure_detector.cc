#include "cluster/membership/failure_detector.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "common/base/duration.h"

namespace rqlite::membership {

namespace {

using namespace std::chrono_literals;

// A look may wait for other work and for a thread. A shorter delay is not late.
constexpr int kLateAfterLooks = 3;
// A delay of more than this part of a member's allowance restarts its count.
constexpr int kLongPart = 10;

}  // namespace

FailureDetector::FailureDetector(raft::RaftId self, Options options, HeardAt heard_at,
                                 Allowed allowed)
    : self_(self),
      options_(options),
      heard_at_(std::move(heard_at)),
      allowed_(std::move(allowed)) {}

std::vector<FailureDetector::Change> FailureDetector::look(raft::Term term,
                                                           const replica::Membership& members,
                                                           TimePoint now) {
  if (term != term_) forget();
  term_ = term;
  keep_only(members);
  const std::chrono::nanoseconds passed = looked_at_ == TimePoint() ? 0ns : now - looked_at_;
  looked_at_ = now;
  std::vector<Change> changes;
  for (const auto& [id, entry] : members.entries()) {
    if (id == self_) continue;
    Member& member = members_.try_emplace(id, Member{now}).first->second;
    if (const TimePoint heard = heard_at_(id); heard > member.since) {
      member.since = heard;
      if (std::exchange(member.is_missed, false)) changes.push_back({id, false});
    }
    if (passed > kLateAfterLooks * options_.look_every) {
      pass_over(member, passed, allowed_(entry));
    }
    if (!member.is_missed && now - member.since > options_.missed_after) {
      member.is_missed = true;
      changes.push_back({id, true});
    }
  }
  return changes;
}

void FailureDetector::pass_over(Member& member, std::chrono::nanoseconds late,
                                std::chrono::nanoseconds allowed) {
  const bool is_long = allowed > 0ns && late > allowed / kLongPart;
  member.since = is_long ? looked_at_ : std::min(looked_at_, member.since + late);
}

std::chrono::nanoseconds FailureDetector::of(raft::RaftId id) const {
  const auto found = members_.find(id);
  return found == members_.end() ? 0ns : looked_at_ - found->second.since;
}

void FailureDetector::keep_only(const replica::Membership& members) {
  std::erase_if(members_, [&](const auto& each) { return !members.contains(each.first); });
}

void FailureDetector::forget() {
  looked_at_ = {};
  members_.clear();
}

bool LeaderWatch::look(bool has_leader, TimePoint now) {
  if (has_leader) {
    since_.reset();
    was_told_ = false;
    return false;
  }
  if (!since_) since_ = now;
  if (was_told_ || now - *since_ < patience_) return false;
  was_told_ = true;
  return true;
}

std::string why_no_leader(std::chrono::nanoseconds time, raft::RaftId self,
                          const std::string& address, const replica::Membership& membership,
                          const std::set<raft::RaftId>& reached) {
  std::size_t others = 0;
  std::size_t there = 0;
  for (const auto& [id, entry] : membership.entries()) {
    if (!entry.votes || id == self) continue;
    others++;
    if (reached.contains(id)) there++;
  }
  std::string text = "no leader is known for " + format_duration(time) + ": " +
                     std::to_string(there) + " of " + std::to_string(others) +
                     " other voters can be reached";
  const replica::Membership::Entry* own = membership.find(self);
  if (own != nullptr && own->member.raft_address != address) {
    return text + "; this node is at " + address + ", and they know it at " +
           own->member.raft_address +
           ". -join tells them, but only while they have a leader. If no majority of the voters is "
           "at its old addresses, "
           "return to those, or recover the cluster with raft/peers.json";
  }
  if (own != nullptr && !own->votes) {
    // A non-voter sends nothing by itself, and so has no connections.
    return "no leader is known for " + format_duration(time) +
           ": no voter sends this node anything. Either no voter can reach it, or it was removed "
           "while it was down: in that case, start it again with -join";
  }
  const bool votes = own != nullptr;
  const bool is_majority = there + (votes ? 1 : 0) > membership.voters() / 2;
  // This majority should have a leader.
  if (is_majority) {
    text +=
        "; if they have one, this node was removed while it was down, or another node has replaced "
        "it: start it again with -join";
  }
  return text;
}

}  // namespace rqlite::membership
