#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "raft/raft_checker.h"
#include "raft/sim_member.h"
#include "raft/sim_network.h"

namespace rqlite::raft {

// A cluster's history: it is founded, then a storm in which everything that can fail does, then a
// calm in which it must recover. One thread, simulated time; everything follows from the seed.
class ClusterSim {
 public:
  explicit ClusterSim(std::uint64_t seed);

  // Runs the history. Returns the first broken promise, with its time; empty if there is none.
  std::string run();

  // A digest of all messages and their arrival times: two runs of a seed must not differ.
  [[nodiscard]] std::uint64_t trace() const { return trace_; }
  [[nodiscard]] const RaftChecker::Figures& checked() const { return checker_.figures(); }
  [[nodiscard]] const SimMember::Figures& figures() const { return figures_; }
  [[nodiscard]] std::uint64_t changes() const { return changes_; }

 private:
  void found();
  void storm();
  void calm();

  // Lets `ms` pass, or less after a broken promise.
  void advance(std::uint64_t ms);
  // Causes or repairs at most one failure.
  void disturb();
  void disturb_network();
  void disturb_members();
  void work();
  // Proposes a membership change to the leader.
  void change_members();
  // A removed member can be shut down for good once the leader that knows of the removal has
  // committed another entry: by then a majority knows of it.
  void switch_off_removed(SimMember& leader);
  SimMember& add_member();

  void start_all();
  // Fills the leader's disk for a while, but not those of the others.
  void hand_over_for_room();
  // Whether a leader commits a handful of proposals within a few seconds.
  bool agrees();
  void expect_alike();

  SimMember* find(RaftId id);
  SimMember* leader();
  // Any member that has not been shut down for good.
  SimMember& any();

  Random random_;
  std::uint64_t now_ms_ = 1000;
  SimNetwork network_{random_};
  RaftChecker checker_;
  SimMember::Figures figures_;
  std::uint64_t trace_ = 0;
  std::uint64_t changes_ = 0;

  // What kind of history this is.
  const bool unordered_;  // messages are reordered and duplicated
  const bool changing_;   // members come and go

  std::uint64_t last_id_ = 0;
  std::vector<std::unique_ptr<SimMember>> members_;
  std::map<RaftId, std::uint64_t> entries_behind_removals_;  // proposals by removed member
};

}  // namespace rqlite::raft
