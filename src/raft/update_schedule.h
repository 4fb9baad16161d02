#pragma once

#include <chrono>

#include "base/clock.h"
#include "raft/core.h"

namespace rqlite::raft {

// Decides how long a leader may leave followers behind, to save messages and syncs while a client
// writes and waits.
//
// Followers hear what is committed with the next entries. While entries come in quick succession,
// those that are not needed for a majority also stand by (core/src/standby.rs). An update ends
// both, as soon as the entries stop coming: the client may have finished, or a needed follower may
// be slow.
//
// Has no thread, lock or clock: the caller passes the time. Not thread-safe.
class UpdateSchedule {
 public:
  struct Options {
    // From the last entries to the update. Entries within this time are in quick succession.
    std::chrono::nanoseconds delay{0};
    // How long followers stand by while entries keep coming; 0: they never do.
    std::chrono::nanoseconds standby_max{0};
  };

  explicit UpdateSchedule(Options options) : options_(options) {}

  // Call this before each round with proposals.
  [[nodiscard]] Standby propose(TimePoint now);
  // Call this after each round.
  void round_ended(TimePoint now, bool had_proposals, bool owes_update);

  // When the next update is due; TimePoint::max() if none is.
  [[nodiscard]] TimePoint due() const { return due_; }
  void updated() { due_ = TimePoint::max(); }

 private:
  const Options options_;
  TimePoint due_ = TimePoint::max();
  TimePoint quick_until_ = TimePoint::min();    // for the next proposals
  TimePoint standby_until_ = TimePoint::min();  // then all followers get entries again
};

}  // namespace rqlite::raft
