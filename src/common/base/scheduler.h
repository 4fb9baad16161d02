#pragma once

#include <functional>

#include "common/base/clock.h"

namespace rqlite {

// Timers. Tests and the simulation have their own, with their own time. Thread-safe.
class Scheduler {
 public:
  virtual ~Scheduler() = default;

  // Runs `work`, which must not block, after `delay`, or earlier if the scheduler stops. Never runs
  // it before returning. Returns false if it has stopped already, and so never will.
  virtual bool later(Nanos delay, std::function<void()> work) = 0;
};

}  // namespace rqlite
