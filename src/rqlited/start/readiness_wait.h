#pragma once

#include <algorithm>
#include <chrono>

#include "common/base/clock.h"
#include "storage/raft/types.h"

namespace rqlite::rqlited {

// Decides when a node that is in its cluster has started, so that `systemctl start` may return. The
// wait lasts while the node replays its log. It ends without readiness if the node makes no
// progress: a member without a majority, for example, may need the operator to start the next one.
class ReadinessWait {
 public:
  static constexpr std::chrono::seconds kWithoutProgressMax{10};

  struct State {
    bool is_ready = false;  // a follower is, as soon as it knows a leader
    raft::Index last;       // of the log: after a crash, the commit index may lag behind
    raft::Index applied;
    bool is_applying = false;  // `applied` advances only after a whole batch of entries
  };

  explicit ReadinessWait(TimePoint now) : progress_at_(now) {}

  // Call this often, until it returns true.
  [[nodiscard]] bool is_over(const State& state, TimePoint now) {
    if (state.is_applying || state.applied != applied_) progress_at_ = now;
    applied_ = state.applied;
    // Later entries do not count, or a follower in a busy cluster might never catch up. The leader
    // may also truncate the log.
    replay_end_ = was_ready_ ? std::min(replay_end_, state.last) : state.last;
    was_ready_ |= state.is_ready;
    if (state.is_ready && applied_ >= replay_end_) return true;
    return now - progress_at_ >= kWithoutProgressMax;
  }

 private:
  bool was_ready_ = false;
  raft::Index replay_end_;
  raft::Index applied_;
  TimePoint progress_at_;
};

}  // namespace rqlite::rqlited
