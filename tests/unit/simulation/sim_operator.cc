#include "simulation/sim_operator.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>

#include "fakes/machine_fixture.h"
#include "fakes/random_statements.h"
#include "storage/command/command.h"

namespace rqlite::simulation {
namespace {

Bytes empty_database(bool has_transactions) {
  std::string sql;
  for (const std::string& each : SimClients::schema(has_transactions)) sql += each + ";";
  const replica::TestEntry schema = replica::RandomStatements::schema();
  for (const std::string& each : schema.front().sql) sql += each + ";";
  return replica::image_of(sql);
}

// What clients expect to find.
const Bytes& database_to_load(const SimWorld& world) {
  static const Bytes without_bank = empty_database(false);
  static const Bytes with_bank = empty_database(true);
  return world.has_transactions ? with_bank : without_bank;
}

}  // namespace

void SimOperator::act(Random& random) {
  SimNode* leader = leader_of(nodes_);
  if (leader == nullptr) return;
  count_roles(*leader);
  if (random.chance(0.1)) load_backup(*leader);
  if (random.chance(0.005)) {
    world_.note(fmt::format("{} loads a database", leader->id().value()));
    leader->load(database_to_load(world_), false);
  }
  if (random.chance(world_.changes_roles ? 0.1 : 0.03)) add_member(*leader);
  if (random.chance(0.02)) remove_member(random, *leader, /*may_leave=*/true);
  if (world_.changes_roles && random.chance(0.02))
    remove_member(random, *leader, /*may_leave=*/false);
  if (random.chance(0.1)) leader->scrub(100 + random.below(3000));
  if (random.chance(0.003)) {
    world_.note("history is erased");
    world_.has_erased = true;
    leader->proposer().real().put(command::HistoryErasure(), ignored_outcome());
  }
  if (random.chance(0.005)) raise_level(*leader);
  if (random.chance(0.02)) change_time_zone(random, *leader);
  switch_off_removed(*leader);
}

void SimOperator::finish() {
  SimNode* leader = leader_of(nodes_);
  if (leader == nullptr) return;
  load_backup(*leader);
  if (world_.figures.raised == 0) raise_level(*leader);
  switch_off_removed(*leader);
  for (const auto& node : nodes_) {
    if (node->state() == SimNode::State::kNew && node->runs()) admit(*leader, node->id());
  }
}

void SimOperator::load_backup(SimNode& leader) {
  if (leader.database().awaits_backup()) leader.load(database_to_load(world_), true);
}

void SimOperator::change_time_zone(Random& random, SimNode& leader) {
  static const std::array kZones{*TimeZone::named("UTC"), *TimeZone::named("Europe/Berlin"),
                                 *TimeZone::named("Asia/Kolkata")};
  if (!command::has_time_zone(leader.database().view().level())) return;
  const TimeZone& zone = kZones.at(random.below(kZones.size()));
  world_.note(fmt::format("the time zone becomes {}", zone.name()));
  leader.proposer().real().put(command::TimeZoneChange{zone}, ignored_outcome());
}

void SimOperator::raise_level(SimNode& leader) {
  const std::uint32_t level = leader.database().view().level();
  if (level >= command::kLevelMax) return;
  world_.note(fmt::format("the level rises to {}", level + 1));
  leader.proposer().real().put(command::LevelRaise{level + 1}, ignored_outcome());
}

void SimOperator::count_roles(const SimNode& leader) {
  // A new leader may not have applied the last changes yet.
  if (leader.status().applied < leader.status().commit) return;
  for (const raft::RaftId id : leader.members().voters) {
    voters_.insert(id);
    world_.figures.promoted += demoted_.erase(id);
  }
  for (const raft::RaftId id : leader.members().learners) {
    if (voters_.contains(id) && demoted_.insert(id).second) world_.figures.demoted++;
  }
}

void SimOperator::add_member(SimNode& leader) {
  const raft::Members members = leader.members();
  // A learner that has caught up gets its vote first.
  for (const raft::RaftId id : members.learners) {
    if (!leader.has_nearly_all(id)) continue;
    world_.note(fmt::format("{} gets its vote", id.value()));
    return leader.change_members(raft::ChangeKind::kAddVoter, id);
  }
  const auto joins = std::ranges::find_if(nodes_, [&](const auto& node) {
    return node->state() == SimNode::State::kNew && !members.contains(node->id());
  });
  if (joins == nodes_.end() || !members.learners.empty()) return;
  if (!(*joins)->runs()) (*joins)->start();
  admit(leader, (*joins)->id());
}

void SimOperator::admit(SimNode& leader, raft::RaftId id) {
  world_.note(fmt::format("{} joins", id.value()));
  leader.change_members(raft::ChangeKind::kAddLearner, id);
}

void SimOperator::remove_member(Random& random, SimNode& leader, bool may_leave) {
  const raft::Members members = leader.members();
  // The last member that captured a change may have no time to send it.
  if (members.voters.size() < 2 || world_.captures_changes) return;
  const raft::RaftId id = members.voters[random.below(members.voters.size())];
  // add_member() promotes a demoted member again.
  const bool stays = !may_leave || random.chance(0.5);
  if (!stays && !may_leave) return;
  world_.note(fmt::format("{} is {}", id.value(), stays ? "demoted" : "removed"));
  leader.change_members(stays ? raft::ChangeKind::kAddLearner : raft::ChangeKind::kRemove, id);
}

void SimOperator::switch_off_removed(SimNode& leader) {
  const raft::Members members = leader.members();
  const raft::Core::Status now = leader.status();
  for (const auto& node : nodes_) {
    if (members.contains(node->id())) {
      node->joined();
      removed_.erase(node->id());
    }
    if (node->state() != SimNode::State::kMember || members.contains(node->id())) continue;
    const auto [noted, is_new] = removed_.try_emplace(node->id(), now.term, now.last);
    if (is_new || noted->second.first != now.term) {
      noted->second = {now.term, now.last};
      leader.put_barrier();
    } else if (now.commit > noted->second.second) {
      world_.note(fmt::format("{} is switched off for good", node->id().value()));
      if (node->runs()) stop(*node);
      node->retire();
    }
  }
}

}  // namespace rqlite::simulation
