#include "storage/raft/handover.h"

#include <algorithm>
#include <utility>

namespace rqlite::raft {
namespace {

// Members answer each heartbeat, and the leader sends one per tick.
constexpr std::uint64_t kNearTicks = 5;

}  // namespace

std::optional<bool> Handover::has_room(RaftId member) const {
  const auto found = heard_.find(member);
  if (found == heard_.end() || now_ - found->second.at > kNearTicks) return std::nullopt;
  return found->second.has_room;
}

bool Handover::has_heard_all(RaftId self, const Members& members) const {
  return std::ranges::all_of(
      members.voters, [&](RaftId voter) { return voter == self || has_room(voter).has_value(); });
}

bool Handover::is_majority_full(RaftId self, const Members& members) const {
  std::size_t able = 0;
  bool is_any_full = false;
  for (const RaftId voter : members.voters) {
    const std::optional<bool> has_space = voter == self ? true : has_room(voter);
    if (has_space == true) able++;
    if (has_space == false) is_any_full = true;
  }
  return is_any_full && able <= members.voters.size() / 2;
}

std::uint64_t Handover::majority_free_bytes(RaftId self, const Members& members) const {
  const auto free_bytes_of = [&](RaftId voter) -> std::optional<std::uint64_t> {
    if (voter == self) return UINT64_MAX;
    return has_room(voter).has_value() ? std::optional(heard_.at(voter).free_bytes) : std::nullopt;
  };
  std::optional<std::uint64_t> most;
  for (const RaftId voter : members.voters) {
    const std::optional<std::uint64_t> bytes = free_bytes_of(voter);
    const auto has_as_much = [&](RaftId other) { return free_bytes_of(other) >= bytes; };
    if (std::cmp_greater(std::ranges::count_if(members.voters, has_as_much),
                         members.voters.size() / 2)) {
      most = std::max(most, bytes);
    }
  }
  return most.value_or(UINT64_MAX);
}

std::uint64_t Handover::last_asked(RaftId member) const {
  const auto found = asked_at_.find(member);
  return found == asked_at_.end() ? 0 : found->second;
}

bool Handover::asked_lately(RaftId member) const {
  return asked_at_.contains(member) && now_ - last_asked(member) < pause_ticks_;
}

std::optional<RaftId> Handover::next(RaftId self, const Members& members,
                                     const std::function<bool(RaftId)>& has_all) {
  const auto is_gone = [&](const auto& each) { return !members.contains(each.first); };
  std::erase_if(heard_, is_gone);
  std::erase_if(asked_at_, is_gone);
  std::size_t able = 0;
  std::optional<RaftId> chosen;
  for (const RaftId voter : members.voters) {
    if (voter == self || has_room(voter) != true) continue;
    able++;
    if (!has_all(voter) || asked_lately(voter)) continue;
    // Prefer the member that was asked longest ago, or never.
    if (!chosen || last_asked(voter) < last_asked(*chosen)) chosen = voter;
  }
  if (able < members.voters.size() / 2 + 1) return std::nullopt;
  if (chosen) asked_at_[*chosen] = now_;
  return chosen;
}

}  // namespace rqlite::raft
