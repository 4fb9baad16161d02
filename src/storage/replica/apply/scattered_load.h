#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "common/base/clock.h"

namespace rqlite::replica {

// Recognizes a heavy load of rows with random keys. Its commits change the same pages again and
// again, so they gain from being late, and no snapshot can copy the pages beside them.
//
// Has no thread, lock or clock: the caller passes the time. Not thread-safe.
class ScatteredLoad {
 public:
  void note_round(std::size_t entry_bytes, std::uint64_t wal_bytes, TimePoint now) {
    // Appended rows need less than 4 times their entries, and only statements with many rows more
    // than 256 times.
    const std::uint64_t written = std::min<std::uint64_t>(wal_bytes, 256 * entry_bytes);
    if (written < std::max<std::uint64_t>(kCommitBytesMin, 4 * entry_bytes)) return;
    const Nanos time = std::chrono::milliseconds(written / (kBytesPerSecond / 1000));
    until_ = std::min(std::max(until_, now) + time, now + kLeadMax);
  }
  // Whether the commits are well ahead of kBytesPerSecond.
  [[nodiscard]] bool is_heavy(TimePoint now) const { return until_ >= now + kLeadMin; }

 private:
  // With smaller commits, a snapshot can copy most pages while writes go on.
  static constexpr std::uint64_t kCommitBytesMin = 4 << 20;
  static constexpr std::uint64_t kBytesPerSecond = 16 << 20;
  // The difference is longer than a snapshot and a late round together.
  static constexpr std::chrono::seconds kLeadMin{1};
  static constexpr std::chrono::seconds kLeadMax{6};

  TimePoint until_;  // by which that rate would have written them
};

}  // namespace rqlite::replica
