#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "common/base/clock.h"

namespace rqlite::snapshot {

// Slows down writes that outrun a snapshot's first step, so that a run of it leaves at most half of
// what it has to move. Many short pauses then replace one long wait for the second step.
struct Pace {
  TimePoint began;          // of the run
  Nanos takes{0};           // at most, judging by the run before it
  std::uint64_t bytes = 1;  // of the WAL, which it moves; not 0

  // When writes may continue, after they have added `written` bytes to the WAL during the run.
  [[nodiscard]] TimePoint resume_at(std::uint64_t written) const {
    const double share =
        std::min(1.0, 2 * static_cast<double>(written) / static_cast<double>(bytes));
    return began + std::chrono::duration_cast<Nanos>(share * takes);
  }
  // Whether the run has gained on the writes. It can take longer than expected, and one batch can
  // exceed the limit.
  [[nodiscard]] bool has_gained(std::uint64_t written) const { return written < bytes / 4 * 3; }
};

}  // namespace rqlite::snapshot
