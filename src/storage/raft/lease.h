#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "common/base/clock.h"
#include "storage/raft/read_rounds.h"

namespace rqlite::raft {

// The time in which no other member can have become the leader, so that this leader may read
// without asking a majority.
//
// A member that answers a heartbeat gives no vote for a while (Driver::Options::lease_ticks). So
// each confirmation by a majority extends the lease. It counts from the moment at which the leader
// asked, because the answers may have waited in a socket while the leader was paused.
//
// The steady clock stands still while a machine is suspended, and the time of day may be set back.
// So the lease ends as soon as either clock says so.
//
// Threads: that of the driver, except for holds().
class Lease {
 public:
  enum class Basis : std::uint8_t {
    kNone,       // this member does not lead, or has asked another one to take over
    kMajority,   // each renewal needs other voters
    kOnlyVoter,  // nobody else can be elected, so the lease has no end
  };

  // `clock` must outlive *this, and *this its renewals.
  Lease(const Clock& clock, Nanos length) : clock_(clock), length_(length) {}

  // Another basis ends the lease, and voids the renewals that are under way.
  void rest_on(Basis basis);
  [[nodiscard]] Basis basis() const { return basis_; }

  // A read that extends the lease once a majority has confirmed it. It fails harmlessly.
  [[nodiscard]] std::unique_ptr<Read> renewal();

  // Whether the lease holds, or has run out less than `grace` ago. Does not lock.
  [[nodiscard]] bool holds(Nanos grace = {}) const;

 private:
  class Renewal;

  const Clock& clock_;
  const Nanos length_;

  Basis basis_ = Basis::kNone;
  // How often the basis has changed.
  std::uint64_t changes_ = 0;

  // The end by each clock. A reader may see only one of them renewed, which gives the earlier end.
  std::atomic<TimePoint> until_{TimePoint::min()};
  std::atomic<WallTime> wall_until_{WallTime::min()};
};

}  // namespace rqlite::raft
