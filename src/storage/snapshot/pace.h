#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "common/base/clock.h"

namespace rqlite::snapshot {

// Limits what writes add to the WAL during the runs of a snapshot's first step, because the WAL
// cannot restart before the snapshot ends. They may use some spare bytes. Without those, they may
// add half of what a run moves, so the runs get shorter. Many short pauses then replace one long
// wait for the second step.
//
// Has no thread, lock or clock. A new one is for each snapshot.
class Pace {
 public:
  // A run begins, and moves `bytes` of the WAL. Precondition: `bytes` is not 0.
  void begin_run(TimePoint now, std::uint64_t bytes, std::uint64_t spare_bytes) {
    // Much of a small run's time does not depend on its size.
    takes_ = bytes_ == 0 ? Nanos(0) : scaled(now - began_, std::max(bytes, bytes_), bytes_);
    began_ = now;
    bytes_ = bytes;
    is_tight_ = spare_bytes <= bytes / 2;
    allowed_bytes_ = std::max(spare_bytes, (bytes + 1) / 2);
  }

  // When writes may continue, after they have added `written` bytes during the run. The maximum:
  // not before it ends.
  [[nodiscard]] TimePoint resume_at(std::uint64_t written) const {
    if (written >= allowed_bytes_) return TimePoint::max();
    return began_ + scaled(takes_, written, allowed_bytes_);
  }

  // Whether further runs are of no use, because single batches exceed the limit.
  [[nodiscard]] bool is_outrun(std::uint64_t written) const {
    return is_tight_ && written >= bytes_ / 4 * 3;
  }

 private:
  static Nanos scaled(Nanos time, std::uint64_t part, std::uint64_t whole) {
    return std::chrono::duration_cast<Nanos>(
        time * (static_cast<double>(part) / static_cast<double>(whole)));
  }

  TimePoint began_;
  Nanos takes_{0};  // at most, judging by the run before
  std::uint64_t bytes_ = 0;
  std::uint64_t allowed_bytes_ = UINT64_MAX;
  bool is_tight_ = false;  // it has no spare bytes
};

}  // namespace rqlite::snapshot
