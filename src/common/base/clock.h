#pragma once

#include <chrono>
#include <cstdint>

#include "common/base/mutex.h"

namespace rqlite {

using TimePoint = std::chrono::steady_clock::time_point;
using WallTime = std::chrono::system_clock::time_point;
using Nanos = std::chrono::nanoseconds;

// `start` plus `wait`, or TimePoint::max() if that would overflow: a timeout of 2562047h means that
// there is none.
constexpr TimePoint later(TimePoint start, Nanos wait) {
  return wait > Nanos::zero() && start > TimePoint::max() - wait ? TimePoint::max() : start + wait;
}

constexpr std::int64_t unix_milliseconds_of(WallTime time) {
  return std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch()).count();
}

// A source of time. Thread-safe.
class Clock {
 public:
  virtual ~Clock() = default;

  // Monotonic: for intervals and deadlines.
  [[nodiscard]] virtual TimePoint now() const = 0;

  // The time of day, which may jump: for users and SQL.
  [[nodiscard]] virtual WallTime wall_now() const = 0;

  // Waits on `condition` until it is notified or now() has reached `deadline`. May wake up
  // spuriously.
  virtual void wait_until(CondVar& condition, Mutex& mutex, TimePoint deadline) const
      REQUIRES(mutex) {
    condition.wait_until(mutex, deadline);
  }
};

class SystemClock final : public Clock {
 public:
  [[nodiscard]] TimePoint now() const override { return std::chrono::steady_clock::now(); }
  [[nodiscard]] WallTime wall_now() const override { return std::chrono::system_clock::now(); }
};

// For what takes a Clock only so that a test can replace it.
inline const Clock& system_clock() {
  static const SystemClock clock;
  return clock;
}

}  // namespace rqlite
