#pragma once

#include <cstdint>

namespace rqlite::replica {

// What a Machine has left unfinished between two calls. applier.h draws the phases, and says who
// may use the writer in each.
enum class Phase : std::uint8_t {
  kIdle,       // all entries are applied and committed
  kLateRound,  // a round of queued batches keeps its transaction for more
  kOpenEntry,  // the last entry is open, and the database has nothing of it
  kRanAhead,   // its request has run, and is neither kept nor undone
  kHeldUp,     // an error has stopped the entries
};

// Whether the writer has no changes pending and all closed entries are applied. Only then may jobs,
// views and snapshots use it.
[[nodiscard]] constexpr bool is_between_rounds(Phase phase) {
  return phase == Phase::kIdle || phase == Phase::kOpenEntry;
}

[[nodiscard]] constexpr bool may_follow(Phase before, Phase after) {
  if (after == before) return true;
  if (after == Phase::kLateRound) return before == Phase::kIdle;
  if (after == Phase::kRanAhead) return before == Phase::kOpenEntry;
  return true;
}

}  // namespace rqlite::replica
