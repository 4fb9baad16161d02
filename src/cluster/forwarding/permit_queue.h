#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/clock.h"

namespace rqlite::forwarding {

// Bounds how many requests are in flight. Further ones wait for a permit: first come, first served.
//
// Holds no clock. Not thread-safe.
template <typename Waiter>
class PermitQueue {
 public:
  explicit PermitQueue(std::size_t permits) : free_(permits) {}

  // Takes a permit. False: none is free.
  bool take() {
    if (free_ == 0) return false;
    free_--;
    return true;
  }
  // Waits for a permit until `until`.
  void wait(Waiter waiter, TimePoint until) { waiting_.push_back({until, std::move(waiter)}); }
  // Returns a permit. The first waiter gets it, if there is one.
  std::optional<Waiter> give_back(TimePoint now) {
    // take_late() returns those whose time is up.
    const auto next = std::find_if(waiting_.begin(), waiting_.end(),
                                   [now](const Waiting& each) { return each.until > now; });
    if (next == waiting_.end()) {
      free_++;
      return std::nullopt;
    }
    Waiter waiter = std::move(next->waiter);
    waiting_.erase(next);
    return waiter;
  }
  // Removes the waiters whose time is up.
  std::vector<Waiter> take_late(TimePoint now) {
    std::vector<Waiter> late;
    for (Waiting& each : std::exchange(waiting_, {})) {
      if (each.until > now) {
        waiting_.push_back(std::move(each));
      } else {
        late.push_back(std::move(each.waiter));
      }
    }
    return late;
  }
  std::vector<Waiter> take_all() { return take_late(TimePoint::max()); }
  [[nodiscard]] bool has_waiters() const { return !waiting_.empty(); }

 private:
  struct Waiting {
    TimePoint until;
    Waiter waiter;
  };

  std::size_t free_;
  std::deque<Waiting> waiting_;
};

}  // namespace rqlite::forwarding
