#pragma once

#include <list>

#include "common/base/clock.h"
#include "common/base/mutex.h"

namespace rqlite {

// A clock that only moves when the test tells it to, so that the test controls everything that
// depends on time. Thread-safe.
class FakeClock final : public Clock {
 public:
  [[nodiscard]] TimePoint now() const override EXCLUDES(mutex_);
  [[nodiscard]] WallTime wall_now() const override EXCLUDES(mutex_);
  void wait_until(CondVar& condition, Mutex& mutex, TimePoint deadline) const override
      REQUIRES(mutex) EXCLUDES(mutex_);

  // Advances both times and wakes the threads whose deadline has passed. Their condition variables
  // must live until it returns.
  void advance(std::chrono::nanoseconds by) EXCLUDES(mutex_);
  // Sets only the time of day.
  void set_wall(WallTime time) EXCLUDES(mutex_);

  // Blocks until a thread waits for `deadline`, and so has nothing to do before.
  void await_sleeper(TimePoint deadline) EXCLUDES(mutex_);

 private:
  struct Sleeper {
    CondVar* condition;
    Mutex* mutex;
    TimePoint deadline;
  };

  // Locked while holding a sleeper's mutex, never the other way round.
  mutable Mutex mutex_;
  mutable CondVar went_to_sleep_;
  mutable std::list<Sleeper> sleepers_ GUARDED_BY(mutex_);
  TimePoint now_ GUARDED_BY(mutex_){std::chrono::hours(1)};
  WallTime wall_ GUARDED_BY(mutex_){std::chrono::hours(24 * 365 * 50)};
};

}  // namespace rqlite
