#pragma once

#include <chrono>
#include <cstdint>

#include "common/base/clock.h"

namespace rqlite::snapshot {

// Limits what writes add to the WAL during the runs of a snapshot's first step, because the WAL
// cannot restart before the snapshot ends. They may use some spare bytes. Without those, they may
// add half of what a run moves, so the runs get shorter. Many short pauses then replace one long
// wait for the second step.
//
// The bytes are spread over the time that the run is expected to take. If it takes longer, writes
// never stop: they may add as much again each time that its duration doubles.
//
// Has no thread, lock or clock. Each snapshot has a new one.
class Pace {
 public:
  // For one batch, however large, because other clients' writes wait, too. The bound on the WAL's
  // size goes first, though.
  static constexpr std::chrono::milliseconds kPauseMax{500};

  // A run begins, and moves `bytes` of the WAL. Precondition: `bytes` is not 0.
  void begin_run(TimePoint now, std::uint64_t bytes, std::uint64_t spare_bytes);
  // Writes have added `written` bytes since the run began. Returns when they may continue.
  // Precondition: `written` has not fallen since the last call of this run.
  TimePoint note_written(TimePoint now, std::uint64_t written, bool is_wal_too_large);

  // Whether the run had no spare bytes, and has still hardly gained on the writes.
  [[nodiscard]] bool is_outrun(std::uint64_t written) const {
    return is_tight_ && written >= bytes_ / 4 * 3;
  }

 private:
  using Seconds = std::chrono::duration<double>;

  TimePoint began_;
  Seconds expected_{0};
  std::uint64_t bytes_ = 0;
  std::uint64_t allowed_bytes_ = 1;
  bool is_tight_ = false;
  std::uint64_t written_ = 0;
  TimePoint resume_at_;
};

}  // namespace rqlite::snapshot
