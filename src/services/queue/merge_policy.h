#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <unordered_map>

#include "common/base/clock.h"
#include "services/queue/request.h"

namespace rqlite::queue {

// Decides how large merged batches are.
//
// Merging puts tens of thousands of requests in flight, which is harmless only if they are quick
// and succeed. So each SQL text earns credit with the requests that complete, and can have a few
// seconds' worth of them in flight, at the rate that it has shown. A client that waits for its
// outcome waits for all of them, so batches are smaller while there are such clients.
//
// Has no thread, lock or clock: the caller passes the time. Not thread-safe.
class MergePolicy {
 public:
  // For this time after a client has waited, batches have only this part of their size.
  static constexpr std::chrono::seconds kAwaitedFor{10};
  static constexpr std::size_t kAwaitedParts = 8;

  // 0: batches never merge.
  explicit MergePolicy(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  struct Conditions {
    std::size_t bytes_wanted = 0;  // by the state machine
    std::uint32_t level = 0;       // of the cluster
    bool has_backlog = false;
  };
  void update(const Conditions& conditions, TimePoint now);
  // A request's client waits for its outcome. Plain writes make Backlog's window smaller instead.
  void note_waiter(TimePoint now);
  // A batch joins those in flight. If more than a sixteenth of its requests have no credit, merging
  // stops until a batch completes.
  void note_added(std::span<const Request> requests);
  void note_completed(std::span<const Request> requests, std::size_t failures, TimePoint now);

  // The size of a merged batch; 0: batches do not merge now.
  [[nodiscard]] std::size_t bytes() const;

 private:
  const std::size_t bytes_max_;
  std::size_t bytes_wanted_ = 0;
  TimePoint awaited_until_ = TimePoint::min();
  std::unordered_map<std::size_t, double> credits_;  // in requests, by the hash of their texts
  double completed_bytes_ = 0;                       // fades like the credit
  TimePoint earned_at_;
  bool has_credit_ = false;
};

}  // namespace rqlite::queue
