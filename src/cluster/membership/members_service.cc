#include "cluster/membership/members_service.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/base/duration.h"
#include "common/base/log.h"

namespace rqlite::membership {
namespace {

using namespace std::chrono_literals;

constexpr auto kMembersCheckInterval = 100ms;
constexpr auto kTransferLookEvery = 2ms;
constexpr auto kAskForLevelsEvery = 1s;
// Bounds how many joining nodes are probed at the same time, because they choose the addresses.
constexpr int kProbesMax = 32;

// Also a member that gets a vote once it has caught up.
bool is_voter(const replica::Membership::Entry& entry) {
  return entry.votes || entry.member.wants_vote;
}

std::function<void()> refusal(const std::function<void(const MembersService::Joined&)>& then) {
  return [then] { then({MembersService::Joined::Decision::kRefused, stopping().text()}); };
}

}  // namespace

MembersService::MembersService(MembershipLog& membership_log, net::Client& client,
                               const Clock& clock, Counters& counters, Options options,
                               HeardAt heard_at)
    : membership_log_(membership_log),
      client_(client),
      clock_(clock),
      counters_(counters),
      options_(std::move(options)),
      pause_(std::make_shared<Pause>(clock)),
      changer_(membership_log, clock, pause_, options_.change_timeout),
      admission_(membership_log, changer_, clock, counters, options_.connect_timeout),
      role_changes_(membership_log, changer_, clock, counters,
                    [this] { return hand_over_now(""); }),
      detector_(membership_log.raft_id(), {kMembersCheckInterval, options_.missed_after},
                std::move(heard_at),
                [this](const replica::Membership::Entry& entry) { return reap_after(entry); }),
      jobs_(std::make_shared<Jobs>(pause_)),
      thread_("membership", [this] { run(); }) {}

MembersService::~MembersService() { stop(); }

void MembersService::stop() {
  jobs_->close();
  thread_.join();
}

void MembersService::run() {
  TimePoint look_at = clock_.now();
  while (!pause_->is_stopped()) {
    if (const auto job = jobs_->next(look_at)) job();
    if (pause_->is_stopped() || clock_.now() < look_at) continue;
    look_after_members();
    role_changes_.look();
    if (options_.on_look) options_.on_look();
    look_at = clock_.now() + kMembersCheckInterval;
  }
  jobs_->refuse_all();
  role_changes_.refuse_all();
}

void MembersService::look_after_members() {
  if (!changer_.leads().ok()) {
    detector_.forget();
    commit_before_ = {};
    admission_.forget();
    return;
  }
  if (const Status status = make_itself_known();
      !status.ok() && std::exchange(unknown_because_, status.text()) != status.text()) {
    log("store", "cannot update this node's name and address in the membership: {}", status.text());
  }
  promote(membership_log_.membership());
  const replica::Membership membership = membership_log_.membership();
  listen(membership);
  reap(membership);
  raise_level();
}

void MembersService::raise_level() {
  const command::Release own = membership_log_.release();
  const std::uint32_t next = own.level + 1;
  // Nodes that bootstrap together agree on a level, but not on a secret.
  const bool lacks_secret = !membership_log_.has_secret();
  if ((next > own.level_max && !lacks_secret) || asks_for_levels_) return;
  if (clock_.now() < levels_asked_at_ + kAskForLevelsEvery) return;
  levels_asked_at_ = clock_.now();
  if (own.level < command::kLevelServed) {
    // No member that takes part supports less.
    for (std::uint32_t level = next; level <= command::kLevelServed; level++) {
      membership_log_.raise_level(level);
    }
    return;
  }
  if (lacks_secret) return membership_log_.raise_level(own.level);
  auto levels = std::make_shared<JoinProbe>(peer::JoinRequest());
  const replica::Membership membership = membership_log_.membership();
  bool any = false;
  for (const auto& [id, entry] : membership.entries()) {
    if (id == membership_log_.raft_id()) continue;
    any = true;
    (void)levels->who_is_at(entry.member.raft_address);
  }
  if (!any) return raise_if_all_support_it(*levels, next);
  asks_for_levels_ = true;
  auto decide = [this, jobs = jobs_, levels, next] {
    const auto decide_now = [this, levels, next] {
      asks_for_levels_ = false;
      raise_if_all_support_it(*levels, next);
    };
    jobs->post(decide_now, [] {});
  };
  JoinProbe::ask(levels, client_, clock_, options_.connect_timeout, std::move(decide));
}

void MembersService::raise_if_all_support_it(JoinProbe& levels, std::uint32_t level) {
  if (!changer_.leads().ok() || membership_log_.release().level + 1 != level) return;
  const replica::Membership membership = membership_log_.membership();
  for (const auto& [id, entry] : membership.entries()) {
    if (id == membership_log_.raft_id()) continue;
    const Result<peer::NodeIdentity>* who = levels.who_is_at(entry.member.raft_address);
    if (who != nullptr && who->ok() && (*who)->raft_id == id && (*who)->release.level_max >= level)
      continue;
    if (std::exchange(level_kept_by_, entry.member.node_id) != entry.member.node_id) {
      log("cluster",
          "the cluster upgrades to level {} as soon as node {} runs a release that supports it, "
          "without -cluster-level-max",
          level, entry.member.node_id);
    }
    return;
  }
  membership_log_.raise_level(level);
}

Status MembersService::make_itself_known() {
  const replica::Membership membership = membership_log_.membership();
  const replica::Membership::Entry* entry = membership.find(membership_log_.raft_id());
  if (entry == nullptr || !entry->votes || membership.voters() > 1) return {};
  if (options_.raft_address.empty()) return {};
  const snapshot::Member& known = entry->member;
  if (known.node_id == options_.node_id && known.raft_address == options_.raft_address) return {};
  RETURN_IF_ERROR(changer_.leads());
  const std::optional<raft::RaftId> other = membership.find_node(options_.node_id);
  if (other && *other != membership_log_.raft_id()) {
    return {Code::kInvalid, "node ID " + options_.node_id + " is in use by another node"};
  }
  snapshot::Member member = known;
  member.node_id = options_.node_id;
  member.raft_address = options_.raft_address;
  RETURN_IF_ERROR(
      changer_.change(raft::ChangeKind::kAddVoter, {membership_log_.raft_id(), member}));
  log("store", "this node changes from ID {} at {} to ID {} at {}", known.node_id,
      known.raft_address, member.node_id, member.raft_address);
  return {};
}

// A member has caught up when it has all entries that were committed at the last look.
void MembersService::promote(const replica::Membership& membership) {
  const bool nobody = std::all_of(
      membership.entries().begin(), membership.entries().end(), [this](const auto& each) {
        return each.second.votes || admission_.has_caught_up(each.first);
      });
  const raft::Index commit = membership_log_.raft_status().commit;
  const raft::Index before = std::exchange(commit_before_, commit);
  if (nobody || before == raft::Index()) return;
  for (const auto& [id, matched] : changer_.matches(membership)) {
    const replica::Membership::Entry* entry = membership.find(id);
    if (entry == nullptr || entry->votes || matched < before) continue;
    if (!entry->member.wants_vote) {
      admission_.note_caught_up(id);
      continue;
    }
    const Status status = changer_.change(raft::ChangeKind::kAddVoter, {id, entry->member});
    if (!status.ok()) {
      log("store", "node with ID {} cannot be made a voter yet: {}", entry->member.node_id,
          status.text());
      continue;
    }
    counters_.joins++;
    log("store", "node with ID {}, at {}, joined successfully as voter", entry->member.node_id,
        entry->member.raft_address);
  }
}

void MembersService::listen(const replica::Membership& membership) {
  const raft::Term term = membership_log_.raft_status().term;
  for (const auto& [id, is_missed] : detector_.look(term, membership, clock_.now())) {
    const snapshot::Member& member = membership.find(id)->member;
    if (is_missed) {
      log("cluster", "no message from node {} at {} for {}", member.node_id, member.raft_address,
          format_duration(options_.missed_after));
    } else {
      log("cluster", "node {} at {} sends messages again", member.node_id, member.raft_address);
    }
  }
}

std::chrono::nanoseconds MembersService::reap_after(const replica::Membership::Entry& entry) const {
  return is_voter(entry) ? options_.reap_voters_after : options_.reap_readers_after;
}

void MembersService::reap(const replica::Membership& membership) {
  for (const auto& [id, entry] : membership.entries()) {
    const std::chrono::nanoseconds limit = reap_after(entry);
    if (limit <= 0s || detector_.of(id) <= limit) continue;
    const std::string what = is_voter(entry) ? "voting" : "non-voting";
    const Status status = remove_now(entry.member.node_id);
    if (status.ok()) {
      counters_.reaped++;
      log("store", "successfully reaped {} node {}", what, entry.member.node_id);
    } else {
      counters_.failed_reaps++;
      log("store", "failed to reap {} node {}: {}", what, entry.member.node_id, status.text());
    }
    return;
  }
}

void MembersService::join(peer::JoinRequest request, std::function<void(const Joined&)> then) {
  auto probe = std::make_shared<JoinProbe>(std::move(request));
  jobs_->post([this, probe, then] { decide(probe, then); }, refusal(then));
}

// This thread does not wait for answers from other nodes: that would delay more important work.
void MembersService::decide(const std::shared_ptr<JoinProbe>& probe,
                            const std::function<void(const Joined&)>& then) {
  detector_.keep_only(membership_log_.membership());
  // First, because a new member answers at the address that the membership has for this node.
  if (const Status known = make_itself_known(); known.code() == Code::kInvalid) {
    return then({Joined::Decision::kRefused, known.text()});
  }
  if (const auto answer = admission_.decide(*probe)) return then(*answer);
  if (probes_ == kProbesMax) {
    return then({Joined::Decision::kRefused, "too many nodes want to join at the same time"});
  }
  probes_++;
  // Runs on the client's thread. If this service is gone by then, `jobs` is closed and refuses.
  auto again = [this, jobs = jobs_, probe, then] {
    const auto decide_again = [this, probe, then] {
      probes_--;
      decide(probe, then);
    };
    jobs->post(decide_again, refusal(then));
  };
  JoinProbe::ask(probe, client_, clock_, options_.connect_timeout, std::move(again));
}

void MembersService::remove(const std::string& node_id, const Done& then) {
  const auto removed = [this, node_id, then] {
    const bool was_member = membership_log_.membership().find_node(node_id).has_value();
    Status status = remove_now(node_id);
    if (status.ok() && was_member) log("store", "node with ID {} was removed, as asked", node_id);
    // The node may be switched off for good as soon as the caller has the response.
    if (status.ok()) status = changer_.make_known();
    then(status);
  };
  jobs_->post(removed, [then] { then(stopping()); });
}

Status MembersService::remove_now(const std::string& node_id) {
  RETURN_IF_ERROR(changer_.leads());
  const replica::Membership membership = membership_log_.membership();
  const std::optional<raft::RaftId> id = membership.find_node(node_id);
  if (!id) return {};
  const replica::Membership::Entry& entry = *membership.find(*id);
  if (entry.votes && membership.voters() == 1) {
    return {Code::kInvalid, "need at least one voter in configuration: {[]}"};
  }
  if (*id == membership_log_.raft_id()) {
    // A leader must not remove itself: the next leader does.
    membership_log_.leaves_as_leader();
    RETURN_IF_ERROR(hand_over_now(""));
    return {Code::kNotLeader, "not leader"};
  }
  return changer_.change(raft::ChangeKind::kRemove, {*id, entry.member});
}

void MembersService::change_role(const RoleChanges::Change& change) {
  jobs_->post([this, change] { role_changes_.begin(change); },
              [then = change.then] { then(stopping()); });
}

void MembersService::hand_over(std::string node_id, Done then) {
  jobs_->post([this, node_id = std::move(node_id), then] { then(hand_over_now(node_id)); },
              [then] { then(stopping()); });
}

Status MembersService::hand_over_now(const std::string& node_id) {
  RETURN_IF_ERROR(changer_.leads());
  if (membership_log_.raft_status().transferring) {
    return {Code::kUnavailable, "leadership transfer in progress"};
  }
  const replica::Membership membership = membership_log_.membership();
  if (!node_id.empty()) {
    const std::optional<raft::RaftId> id = membership.find_node(node_id);
    if (!id) return {Code::kInvalid, "node not found in cluster"};
    if (*id == membership_log_.raft_id()) {
      return {Code::kInvalid, "cannot step down to the current Leader"};
    }
    if (!membership.find(*id)->votes) {
      return {Code::kInvalid, "cannot step down to a non-voting node"};
    }
    return transfer(*id);
  }
  replica::Consensus::Matches all = changer_.matches(membership);
  std::erase_if(all, [&](const auto& each) {
    return each.first == membership_log_.raft_id() || !membership.find(each.first)->votes;
  });
  if (all.empty()) return {Code::kInvalid, "cannot find peer"};
  // The voter with the longest log may have just stopped.
  Status status;
  do {
    const auto best = std::max_element(
        all.begin(), all.end(), [](const auto& a, const auto& b) { return a.second < b.second; });
    status = transfer(best->first);
    all.erase(best);
  } while (status.code() == Code::kDeadline && !all.empty() && changer_.leads().ok());
  return status;
}

Status MembersService::transfer(raft::RaftId to) {
  const TimePoint deadline = clock_.now() + options_.transfer_timeout;
  membership_log_.transfer(to);
  while (clock_.now() < deadline) {
    const raft::Core::Status status = membership_log_.raft_status();
    if (status.leader == to) return {};
    if (status.leader != raft::RaftId() && status.leader != membership_log_.raft_id()) {
      return {Code::kUnavailable, "another node became the leader"};
    }
    if (!pause_->sleep(kTransferLookEvery)) return stopping();
  }
  return {Code::kDeadline, "leadership transfer timeout"};
}

}  // namespace rqlite::membership
