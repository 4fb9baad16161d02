#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <vector>

#include "common/base/clock.h"
#include "common/base/status.h"

namespace rqlite::transactions {

// The lock for which immediate transactions queue, first come, first served, so that they do not
// conflict with each other. The other writes of libSQL's clients share it while they are stored,
// because these expect SQLite's behavior. All further writes ignore it, and the commit decides.
//
// Has no thread, lock or clock: the caller passes the time, and calls the waiters. Not thread-safe.
class WriteLock {
 public:
  using Id = std::uint64_t;  // of a transaction, or of a single write
  enum class Mode : std::uint8_t { kExclusive, kShared };
  // Called with ok if it has got the lock.
  using Waiter = std::function<void(const Status&)>;

  // A holder that has had no call for this long loses the lock to a waiter.
  static constexpr std::chrono::seconds kIdleMax{5};
  // Below the time for which a follower waits for the leader's response.
  static constexpr std::chrono::seconds kWaitMax{20};
  static constexpr std::size_t kWaitersMax = 4096;

  // Returns whether `id` has the lock now.
  bool try_take(Id id, Mode mode);
  // Precondition: try_take() has failed, and there are fewer than kWaitersMax waiters.
  void wait(Id id, Mode mode, Waiter waiter, TimePoint now);

  // After these two, call hand_over() until it returns nullopt.
  void release(Id id);
  // Removes and returns those that have waited for kWaitMax at `now`.
  std::vector<Waiter> take_late(TimePoint now);

  struct Handover {
    Id to;
    Waiter waiter;
  };
  // Gives the lock to the first waiter, if that can have it.
  std::optional<Handover> hand_over();

  // Whether `id` has the lock alone, and another write waits for it.
  [[nodiscard]] bool is_awaited(Id id) const { return holder_ == id && !waiting_.empty(); }
  [[nodiscard]] std::size_t waiters() const { return waiting_.size(); }

 private:
  struct Waiting {
    Handover handover;
    Mode mode;
    TimePoint until;
  };

  bool take_if_free(Id id, Mode mode);

  std::optional<Id> holder_;
  std::set<Id> sharers_;  // empty with a holder
  std::deque<Waiting> waiting_;
};

}  // namespace rqlite::transactions
