#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "common/base/clock.h"

namespace rqlite::history {

// How much disk space history may take.
struct Space {
  // What a past state leaves at least for the history of new writes.
  static constexpr std::uint64_t kBytesForWrites = 64 << 20;

  std::uint64_t bytes_max = 0;       // the operator's limit; 0: there is none
  std::uint64_t database_bytes = 0;  // the largest size that history has seen
  std::uint64_t usable_bytes = 0;    // what the disk has for history, with its present files
  std::uint64_t largest_bytes = 0;   // of one interval
  std::uint64_t undo_bytes = 0;      // that recent undos may have taken

  // For ordinary writes. It is 0 before the disk is full.
  [[nodiscard]] constexpr std::uint64_t usual_budget() const {
    constexpr std::uint64_t kUsualBytesMin = 1 << 30;
    const std::uint64_t wanted =
        bytes_max != 0 ? bytes_max : std::max(kUsualBytesMin, 2 * database_bytes);
    return std::min(wanted, usable_bytes / 4);
  }

  // The largest interval comes on top, because a large write is the likeliest mistake, and would
  // push out its own past. So do undos, even beyond the operator's limit: one that fails must leave
  // the mistake readable.
  [[nodiscard]] constexpr std::uint64_t budget() const {
    const std::uint64_t for_writes =
        std::min(usual_budget() + largest_bytes, bytes_max != 0 ? bytes_max : UINT64_MAX);
    return std::min(for_writes + undo_bytes, usable_bytes);
  }
};

// What decides when the open interval ends. History is dropped by whole intervals, so none may take
// much of its budget or of its time.
struct IntervalSize {
  std::uint64_t base_bytes = 0;
  std::uint64_t write_bytes = 0;
  std::uint64_t bytes = 0;  // with its pages
  Nanos age{0};

  [[nodiscard]] constexpr bool is_enough(std::uint64_t budget, Nanos retention) const {
    if (write_bytes == 0) return false;
    // An interval saves each page once. If all pages fit, ending it for them would only save them
    // again.
    const std::uint64_t counted = 2 * base_bytes <= budget ? write_bytes : bytes;
    return counted >= budget / 4 || age >= std::min<Nanos>(std::chrono::hours(6), retention / 4);
  }
};

}  // namespace rqlite::history
