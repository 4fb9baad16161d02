#include "simulation/sim_storm.h"

#include <fmt/format.h>

namespace rqlite::simulation {

void SimStorm::begin() {
  for (const auto& member : members_) member->set_restless(true);
}

void SimStorm::run(int step) {
  if (left_out_.contains(step)) return;
  Random random(Random(seed_).next() + static_cast<std::uint64_t>(step));
  const std::size_t faults = world_.faults.size();
  disturb_network(random);
  disturb_member(random);
  disturb_disk(random);
  operator_.act(random);
  // Each member also checks its past when it has started, or has installed a snapshot.
  if (SimNode& one = any(random); world_.faults.size() > faults && one.runs()) {
    one.database().check_past();
  }
}

SimNode& SimStorm::any(Random& random) {
  while (true) {
    SimNode& node = *members_[random.below(members_.size())];
    if (node.is_in_use()) return node;
  }
}

void SimStorm::end() {
  world_.network.heal();
  world_.network.set_weather({});
  for (const auto& member : members_) {
    member->mend_disk();
    member->set_restless(false);
  }
}

void SimStorm::disturb_network(Random& random) {
  if (random.chance(0.03)) {
    const raft::SimNetwork::Weather weather{
        .loss = random.chance(0.5) ? static_cast<double>(random.below(30)) / 100 : 0,
        .duplication = random.chance(0.3) ? 0.1 : 0,
        .reorders = random.chance(0.3),
        .stalls = random.chance(0.7),
    };
    world_.network.set_weather(weather);
    world_.note(fmt::format("the network loses {:.2f}, doubles {:.2f}{}{}", weather.loss,
                            weather.duplication, weather.reorders ? ", reorders" : "",
                            weather.stalls ? ", stalls" : ""));
  }
  if (!random.chance(0.04)) return;
  world_.network.heal();
  if (random.chance(0.5)) return world_.note("the network connects all");
  const raft::RaftId alone = any(random).id();
  world_.note(fmt::format("{} is cut off", alone.value()));
  for (const auto& member : members_) {
    if (member->id() == alone) continue;
    world_.network.cut(alone, member->id());
    world_.network.cut(member->id(), alone);
  }
}

void SimStorm::disturb_member(Random& random) {
  SimNode& one = any(random);
  if (random.chance(0.01)) one.open_elsewhere(random);
  if (!one.runs()) {
    if (random.chance(0.3)) one.start();
  } else if (random.chance(0.02)) {
    one.crash();
  } else if (random.chance(0.01)) {
    operator_.stop(one);
  } else if (random.chance(0.03)) {
    one.fail_soon(random);
  } else if (random.chance(0.03)) {
    one.database().snapshot_wanted();
  } else if (random.chance(0.003)) {
    one.pause(random.below(1500));
  }
  // Long enough for the next leader to acknowledge a write.
  if (SimNode* leader = leader_of(members_); leader != nullptr && random.chance(0.008))
    leader->pause(500 + random.below(1500));
}

void SimStorm::disturb_disk(Random& random) {
  SimNode& one = any(random);
  if (one.has_full_disk()) {
    if (random.chance(0.1)) one.mend_disk();
  } else if (random.chance(0.01)) {
    one.fill_disk(random);
  }
}

}  // namespace rqlite::simulation
