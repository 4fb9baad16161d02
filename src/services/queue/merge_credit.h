#pragma once

#include <cstddef>
#include <span>
#include <unordered_map>

#include "common/base/clock.h"
#include "services/queue/request.h"

namespace rqlite::queue {

// Decides whether batches may merge. Merging puts tens of thousands of requests in flight, which is
// harmless only if they are quick and succeed. So each SQL text earns credit with the requests that
// complete, and can have a few seconds' worth of them in flight, at the rate that it has shown.
//
// Has no thread, lock or clock: the caller passes the time. Not thread-safe.
class MergeCredit {
 public:
  // A batch has completed, and `failures` of its requests have failed.
  void earn(std::span<const Request> requests, std::size_t failures, TimePoint now);
  // A batch was merged. Exhausts the credit if more than a sixteenth of its requests had none.
  void spend(std::span<const Request> requests);
  // Only earn() makes it true.
  [[nodiscard]] bool allows_merging() const { return allows_merging_; }

 private:
  std::unordered_map<std::size_t, double> credits_;  // in requests, by the hash of their texts
  TimePoint earned_at_;
  bool allows_merging_ = false;
};

}  // namespace rqlite::queue
