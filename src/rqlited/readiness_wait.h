#pragma once

#include <chrono>

#include "common/base/clock.h"
#include "storage/raft/types.h"

namespace rqlite::rqlited {

// Decides when a start is complete, so that `systemctl start` may return. The wait lasts while the
// node replays its log, however long that takes. It ends without readiness if the node makes no
// progress: a member without a majority, for example, may need the operator to start the next one.
class ReadinessWait {
 public:
  static constexpr std::chrono::seconds kWithoutProgressMax{10};

  struct State {
    bool is_ready = false;
    raft::Index applied;
  };

  explicit ReadinessWait(TimePoint now) : progress_at_(now) {}

  // Call this often, until it returns true.
  [[nodiscard]] bool is_over(const State& state, TimePoint now) {
    if (state.applied != applied_) {
      applied_ = state.applied;
      progress_at_ = now;
    }
    return state.is_ready || now - progress_at_ >= kWithoutProgressMax;
  }

 private:
  raft::Index applied_;
  TimePoint progress_at_;
};

}  // namespace rqlite::rqlited
