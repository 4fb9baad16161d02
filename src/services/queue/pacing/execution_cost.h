#pragma once

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstddef>

#include "common/base/clock.h"

namespace rqlite::queue {

// How long the writer needs to execute a byte of this queue's batches. Older batches fade with the
// work of newer ones, and not with the time, so a pause of the writer changes nothing.
//
// Has no thread, lock or clock: the caller passes the time. Not thread-safe.
class ExecutionCost {
 public:
  void begin(std::size_t bytes, TimePoint now) {
    running_bytes_ = static_cast<double>(bytes);
    running_since_ = now;
  }
  void end(TimePoint now) {
    if (running_bytes_ > 0) done_ = with_running(now);
    running_bytes_ = 0;
  }

  // The running batch counts too, so that slow statements are noticed before it ends.
  [[nodiscard]] double seconds_per_byte(TimePoint now) const {
    const double cost = done_.seconds / done_.bytes;
    if (running_bytes_ == 0) return cost;
    const Work all = with_running(now);
    return std::max(cost, all.seconds / all.bytes);
  }

 private:
  struct Work {
    double seconds;
    double bytes;
  };
  static constexpr double kFadingSeconds = 0.25;

  [[nodiscard]] Work with_running(TimePoint now) const {
    const double took = std::chrono::duration<double>(now - running_since_).count();
    const double left = std::exp(-took / kFadingSeconds);
    // One very long batch must not outweigh the next ones for long.
    const double weight = kFadingSeconds / std::max(took, kFadingSeconds);
    return {done_.seconds * left + took * weight, done_.bytes * left + running_bytes_ * weight};
  }

  Work done_{0.001, 10'000};  // a first guess, which the first batches outweigh
  double running_bytes_ = 0;  // 0: none runs
  TimePoint running_since_;
};

}  // namespace rqlite::queue
