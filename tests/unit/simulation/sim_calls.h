#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "simulation/sim_world.h"
#include "storage/command/result.h"
#include "storage/replica/write.h"

namespace rqlite::simulation {

// The HTTP calls from one member to others, which are late, lost or unanswered, and its timers. It
// ends with its member, and so does everything that it was to run.
class SimCalls {
 public:
  // `world` must outlive it.
  SimCalls(raft::RaftId self, std::uint64_t life, SimWorld& world)
      : self_(self), life_(life), world_(world) {}

  void later(std::uint64_t ms, std::move_only_function<void()> work) {
    timers_.emplace(world_.now_ms + ms, std::move(work));
  }
  // Runs what is due.
  void run();

  struct End {
    Status status = {};
    bool lost_connection = false;  // there was no answer
    bool sent = false;             // the other member may have got it
    raft::Index index = {};
    std::vector<command::RequestResult> results = {};
  };
  // Runs `work` on `to`, perhaps after this member has ended. It answers through the callback that
  // it gets. `ended` is called once, here. Returns the call's number.
  using Work = std::function<void(SimNode& there, std::unique_ptr<replica::WriteCallback> answer)>;
  std::uint64_t call(raft::RaftId to, std::uint64_t timeout_ms, Work work,
                     std::function<void(End)> ended);
  // Ends the call soon, if it has not ended.
  void give_up(std::uint64_t call);
  void end(std::uint64_t call, End end);

 private:
  class Answer;

  const raft::RaftId self_;
  const std::uint64_t life_;
  SimWorld& world_;
  std::multimap<std::uint64_t, std::move_only_function<void()>> timers_;  // by due time
  std::map<std::uint64_t, std::function<void(End)>> calls_;
  std::uint64_t last_call_ = 0;
};

}  // namespace rqlite::simulation
