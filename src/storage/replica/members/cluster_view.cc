#include "storage/replica/members/cluster_view.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "storage/command/release.h"

namespace rqlite::replica {
namespace {

// How long a removed member may still deliver writes that it had accepted.
constexpr std::chrono::minutes kFarewell{10};
// After this time without a leader, a member may have been removed.
constexpr std::chrono::seconds kForgotten{5};

}  // namespace

void ClusterView::begin(raft::RaftId self, bool joining) {
  joining_ = joining;
  MutexLock lock(mutex_);
  self_ = self;
  leader_lost_at_ = clock_.now();
}

void ClusterView::core_started(const raft::Core::Status& status) {
  MutexLock lock(mutex_);
  core_ = status;
}

void ClusterView::core_changed(const raft::Core::Status& status) {
  if (status.role == raft::Role::kLeader && !status.transferring) {
    leaves_as_leader_ = false;  // the removal did not happen
  }
  const bool leads = status.role == raft::Role::kLeader;
  const Lead as_leader = status.transferring ? Lead::kHandsOver : Lead::kLeadsOn;
  lead_ = leads ? as_leader : Lead::kNone;
  MutexLock lock(mutex_);
  if (status.leader != core_.leader) {
    leader_changes_++;
    leader_lost_at_ = clock_.now();
  }
  // A candidate votes for itself.
  if (status.term > core_.term && status.vote == self_) elections_++;
  // The first entry of a leader's term follows all writes that were acknowledged before.
  if (leads && (core_.role != raft::Role::kLeader || core_.term != status.term)) {
    ready_at_ = status.last;
  }
  core_ = status;
}

void ClusterView::members_changed(std::string cluster_id, Membership membership, raft::Index index,
                                  std::vector<snapshot::FormerMember> former) {
  MutexLock lock(mutex_);
  // A voter has caught up.
  if (const Membership::Entry* entry = membership.find(self_); entry && entry->votes) joined();
  const TimePoint now = clock_.now();
  std::erase_if(left_at_, [now](const auto& each) { return now - each.second > kFarewell; });
  for (const snapshot::FormerMember& each : former) {
    if (!is_former(each.raft_id)) left_at_[each.raft_id] = now;
  }
  cluster_id_ = std::move(cluster_id);
  membership_ = std::move(membership);
  former_ = std::move(former);
  members_index_ = index;
}

void ClusterView::set_restored(snapshot::Restored restored) {
  MutexLock lock(mutex_);
  restored_ = std::move(restored);
}

snapshot::Restored ClusterView::restored() {
  MutexLock lock(mutex_);
  return restored_;
}

void ClusterView::set_time_zone(const TimeZone& zone) {
  MutexLock lock(mutex_);
  time_zone_ = zone;
}

TimeZone ClusterView::time_zone() {
  MutexLock lock(mutex_);
  return time_zone_;
}

void ClusterView::explain_wait(std::string text) {
  MutexLock lock(mutex_);
  wait_explained_ = std::move(text);
}

Status ClusterView::has_served_level() {
  const std::uint32_t level = level_;
  if (level >= command::kLevelServed || cluster_id().empty()) return {};
  return command::awaits_served_level(level);
}

Status ClusterView::has_data() {
  RETURN_IF_ERROR(has_served_level());
  if (!awaits_backup_) return {};
  std::string text = kAwaitsBackup;
  MutexLock lock(mutex_);
  if (!wait_explained_.empty()) text += ": " + wait_explained_;
  return {Code::kUnavailable, std::move(text)};
}

std::optional<Leader> ClusterView::heir() {
  MutexLock lock(mutex_);
  return next_heir();
}

void ClusterView::pass_over(raft::RaftId heir) {
  MutexLock lock(mutex_);
  // Several callers may report the same node. Only the first report advances.
  const std::optional<Leader> now = next_heir();
  if (now && now->id == heir) passed_over_ = heir;
}

std::optional<Leader> ClusterView::next_heir() const {
  const bool is_alone =
      core_.leader == raft::RaftId() && clock_.now() - leader_lost_at_ >= kForgotten;
  if (!is_removed() && !is_alone) return std::nullopt;
  const Membership voters = membership_.voting();
  // Round robin, starting after the voter that was passed over last.
  auto next = voters.entries().upper_bound(passed_over_);
  for (std::size_t i = 0; i < voters.entries().size(); i++, next++) {
    if (next == voters.entries().end()) next = voters.entries().begin();
    if (next->first != self_) return Leader{next->first, next->second.member, false};
  }
  return std::nullopt;
}

bool ClusterView::was_member(raft::RaftId id) {
  MutexLock lock(mutex_);
  return is_former(id);
}

bool ClusterView::is_former(raft::RaftId id) const {
  return std::any_of(former_.begin(), former_.end(),
                     [id](const snapshot::FormerMember& each) { return each.raft_id == id; });
}

bool ClusterView::has_just_left(raft::RaftId id) {
  MutexLock lock(mutex_);
  const auto left = left_at_.find(id);
  return left != left_at_.end() && clock_.now() - left->second <= kFarewell;
}

void ClusterView::heard_from(raft::RaftId member) {
  MutexLock lock(mutex_);
  if (member == core_.leader) leader_heard_at_ = clock_.now();
}

Status ClusterView::leads() {
  MutexLock lock(mutex_);
  if (core_.role == raft::Role::kLeader) return {};
  // A leader whose address is unknown, as on a node without data, is of no use to the caller.
  if (!membership_.contains(core_.leader)) return {Code::kNoLeader, "leader not found"};
  return {Code::kNotLeader, "not leader"};
}

bool ClusterView::has_leader() {
  MutexLock lock(mutex_);
  return core_.leader != raft::RaftId();
}

std::optional<Leader> ClusterView::leader() {
  MutexLock lock(mutex_);
  return known_leader();
}

std::optional<Leader> ClusterView::known_leader() const {
  const Membership::Entry* entry = membership_.find(core_.leader);
  if (entry == nullptr) return std::nullopt;
  return Leader{core_.leader, entry->member, core_.leader == self_};
}

bool ClusterView::is_ready(raft::Index applied) {
  if (joining_ || changes_time_zone_ || level_ < command::kLevelServed) return false;
  MutexLock lock(mutex_);
  return core_.leader != raft::RaftId() && applied >= ready_at_;
}

raft::Index ClusterView::term_start() {
  MutexLock lock(mutex_);
  return ready_at_;
}

bool ClusterView::in_contact_within(Nanos time) {
  MutexLock lock(mutex_);
  return leader_heard_at_ != TimePoint() && clock_.now() - leader_heard_at_ <= time;
}

Membership ClusterView::membership() {
  MutexLock lock(mutex_);
  return membership_;
}

std::string ClusterView::cluster_id() {
  MutexLock lock(mutex_);
  return cluster_id_;
}

ClusterView::Report ClusterView::report() {
  MutexLock lock(mutex_);
  Report report;
  report.membership = membership_;
  report.members_index = members_index_;
  report.leader_changes = leader_changes_;
  report.elections = elections_;
  if (leader_heard_at_ != TimePoint() && core_.role != raft::Role::kLeader) {
    report.leader_heard_at = leader_heard_at_;
  }
  report.removed = is_removed();
  return report;
}

bool ClusterView::is_removed() const {
  return !cluster_id_.empty() && !membership_.contains(self_);
}

ClusterView::News ClusterView::news() {
  MutexLock lock(mutex_);
  News news;
  news.was_removed = is_removed() && !std::exchange(told_removal_, true);
  if (core_.leader == raft::RaftId()) {
    news.of_leader = std::exchange(told_leader_, core_.leader) != core_.leader;
    return news;
  }
  if (core_.leader == told_leader_ && core_.term == told_term_) return news;
  news.leader = known_leader();
  if (!news.leader) return news;
  news.of_leader = true;
  told_leader_ = core_.leader;
  told_term_ = core_.term;
  return news;
}

}  // namespace rqlite::replica
