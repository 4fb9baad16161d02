#pragma once

#include <cstdint>
#include <string>

#include "common/base/random.h"
#include "fakes/sim_file_system.h"
#include "services/history/recorder.h"
#include "simulation/sim_world.h"

namespace rqlite::simulation {

// The real history of a simulated member, and the check of its past states.
class SimHistory {
 public:
  SimHistory(raft::RaftId id, SimFileSystem& files, const char* vfs, SimWorld& world);

  [[nodiscard]] snapshot::Observer& observer() { return recorder_; }
  // Now and then, does what its thread does. Returns whether it wants a snapshot.
  bool work() { return random_.chance(0.005) && recorder_.work(); }
  // Whether the member should add its present content to SimWorld::past.
  bool wants_sample() { return random_.chance(0.01); }
  // Opens one of these states that it claims to have, and compares the two. The disk must work.
  void check();

 private:
  history::Recorder::Options options();

  const raft::RaftId id_;
  const char* const vfs_;
  SimWorld& world_;
  Random random_{world_.random.next()};
  history::Recorder recorder_;
};

}  // namespace rqlite::simulation
