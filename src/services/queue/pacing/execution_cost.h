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
  // `bytes` have taken effect. If none have, the time counts for the next ones that do.
  void end(std::size_t bytes, TimePoint now) {
    if (running_bytes_ == 0) return;
    uncounted_ += now - running_since_;
    running_bytes_ = 0;
    if (bytes == 0) return;
    done_ = with(uncounted_, static_cast<double>(bytes));
    uncounted_ = {};
  }

  // Of the batches that have ended.
  [[nodiscard]] double usual_seconds_per_byte() const { return done_.seconds / done_.bytes; }
  // The running batch counts too, so that slow statements are noticed before it ends.
  [[nodiscard]] double seconds_per_byte(TimePoint now) const {
    if (running_bytes_ == 0) return usual_seconds_per_byte();
    const Work all = with(uncounted_ + (now - running_since_), running_bytes_);
    return std::max(usual_seconds_per_byte(), all.seconds / all.bytes);
  }

 private:
  struct Work {
    double seconds;
    double bytes;
  };
  static constexpr double kFadingSeconds = 0.25;

  [[nodiscard]] Work with(Nanos time, double bytes) const {
    const double took = std::chrono::duration<double>(time).count();
    const double left = std::exp(-took / kFadingSeconds);
    // One very long batch must not outweigh the next ones for long.
    const double weight = kFadingSeconds / std::max(took, kFadingSeconds);
    return {done_.seconds * left + took * weight, done_.bytes * left + bytes * weight};
  }

  Work done_{0.001, 10'000};  // a first guess, which the first batches outweigh
  Nanos uncounted_{0};
  double running_bytes_ = 0;  // 0: none runs
  TimePoint running_since_;
};

}  // namespace rqlite::queue
