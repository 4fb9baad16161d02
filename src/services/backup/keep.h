#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "common/base/clock.h"

namespace rqlite::backup {

// The key `keep`: how many backups stay in each tier. A backup stays if any tier wants it.
//
// A tier with a period wants the last backup of each of its latest periods, in UTC. Only periods
// that have a backup count, so an idle database loses none. Weeks begin on Monday.
struct Keep {
  std::uint64_t last = 0;
  std::uint64_t hourly = 0;
  std::uint64_t daily = 0;
  std::uint64_t weekly = 0;
  std::uint64_t monthly = 0;
  std::uint64_t yearly = 0;

  // Without any tier, all backups stay.
  [[nodiscard]] bool is_set() const { return *this != Keep(); }

  friend bool operator==(const Keep&, const Keep&) = default;
};

enum class Fate : std::uint8_t {
  // The finest tier wants the backup, so the archived writes after it stay, too.
  kStaysWithWrites,
  // Only a coarser tier wants the backup. The writes of a year would be millions of objects.
  kStaysAlone,
  kDeleted,
};

// Returns the fate of the backup of each of `times`, which begin with the newest. That one always
// stays with its writes. Precondition: keep.is_set().
std::vector<Fate> fates_of(std::span<const WallTime> times, const Keep& keep);

}  // namespace rqlite::backup
