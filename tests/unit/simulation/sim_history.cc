#include "simulation/sim_history.h"

#include <fmt/format.h>

#include <chrono>
#include <vector>

#include "fakes/machine_fixture.h"
#include "services/history/past_state.h"

namespace rqlite::simulation {

SimHistory::SimHistory(raft::RaftId id, SimFileSystem& files, const char* vfs, SimWorld& world)
    : id_(id), vfs_(vfs), world_(world), recorder_(options(), files, world.clock) {}

history::Recorder::Options SimHistory::options() {
  return {.directory = "/data",
          .engine = {},
          .retention = std::chrono::milliseconds(1000 + random_.below(6000)),
          .bytes_max = random_.chance(0.3) ? 20'000 + random_.below(500'000) : 0,
          .random = [this] { return random_.next(); }};
}

void SimHistory::check() {
  const Result<history::Catalog> catalog = recorder_.catalog();
  if (!catalog.ok()) return;
  std::vector<std::uint64_t> indexes;
  for (const auto& each : world_.past) {
    if (catalog->interval_of({each.first + 1, 0}).ok()) indexes.push_back(each.first);
  }
  if (indexes.empty()) return;
  const std::uint64_t index = indexes[random_.below(indexes.size())];
  history::Progress progress;
  const auto state = history::PastState::open(recorder_, {index + 1, 0}, "/data/scratch/past",
                                              {.connection = {.base_vfs = vfs_}}, progress);
  world_.figures.past_states++;
  if (state.ok() && replica::dump_database((*state)->path(), vfs_) == world_.past[index]) return;
  world_.checker.fail(fmt::format("the past of {} at entry {} is wrong: {}", id_.value(), index,
                                  state.ok() ? "it has other content" : state.error().text()));
}

}  // namespace rqlite::simulation
