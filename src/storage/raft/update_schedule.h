#pragma once

#include <chrono>

#include "common/base/clock.h"

namespace rqlite::raft {

// Decides when a leader sends followers the commit index in a message of its own, an update.
//
// Followers hear what is committed with the next entries. So an update is due only once entries
// have stopped coming, which halves the messages of a client that waits for each write.
//
// Has no thread, lock or clock: the caller passes the time. Not thread-safe.
class UpdateSchedule {
 public:
  // `delay`: from the last entries to the update.
  explicit UpdateSchedule(std::chrono::nanoseconds delay) : delay_(delay) {}

  // Call this after each round.
  void round_ended(TimePoint now, bool had_proposals, bool owes_update) {
    // Entries only put the update off, because setting its timer anew would wake the Raft thread.
    const bool is_set = due_ != TimePoint::max();
    if (is_set ? had_proposals : owes_update) due_ = now + delay_;
  }

  // When the next update is due; TimePoint::max() if none is.
  [[nodiscard]] TimePoint due() const { return due_; }
  void updated() { due_ = TimePoint::max(); }

 private:
  const std::chrono::nanoseconds delay_;
  TimePoint due_ = TimePoint::max();
};

}  // namespace rqlite::raft
