#pragma once

#include <cstddef>
#include <cstdint>

#include "common/base/clock.h"
#include "common/base/status.h"
#include "services/queue/batcher.h"

namespace rqlite::queue {

// Counts the accepted requests that wait only in the spool, behind those in the batcher, and
// decides whether another one may wait.
//
// A queue exceeds its capacity only while batches cannot be delivered. Afterwards it admits one
// request for every two that are stored, until the excess is gone. So overload slows clients down,
// instead of building up lag. Has no thread, lock or clock. Not thread-safe.
class Backlog {
 public:
  // `batcher` has `limits`, and must outlive it.
  Backlog(const Batcher& batcher, const Batcher::Limits& limits)
      : batcher_(batcher), limits_(limits) {}

  // Whether the batcher and the backlog together have capacity for a request of this size.
  [[nodiscard]] bool has_capacity(std::size_t bytes) const;
  // Whether a request may wait beyond the capacity.
  [[nodiscard]] bool may_grow() const;

  // Appends a request.
  void push(std::size_t bytes);
  // Removes the first request, which goes to the batcher.
  void pop(std::size_t bytes);

  // A batch of so many requests was stored. `is_replay`: they are of an earlier start.
  void delivered(std::uint64_t requests, bool is_replay);
  // A batch could not be stored.
  void failed(Code why, TimePoint now);

  [[nodiscard]] Code last_failure() const { return last_failure_; }
  [[nodiscard]] std::uint64_t requests() const { return requests_; }
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  const Batcher& batcher_;
  const Batcher::Limits limits_;
  std::uint64_t requests_ = 0;
  std::uint64_t bytes_ = 0;
  Code last_failure_ = Code::kOk;  // since the last delivery
  TimePoint failing_since_;
  bool is_stalled_ = false;
  std::uint64_t credit_ = 0;  // stored requests for which none was admitted yet
};

}  // namespace rqlite::queue
