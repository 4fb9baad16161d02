#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "common/base/clock.h"
#include "common/base/status.h"
#include "services/queue/pacing/batcher.h"
#include "services/queue/pacing/execution_cost.h"
#include "services/queue/pacing/pipeline.h"

namespace rqlite::queue {

// Counts the accepted requests that wait only in the spool, behind those in the batcher, and
// decides whether another one may wait.
//
// Plain writes wait for the whole queue, so it has one rule of back-pressure: admitting a request
// takes its own cost, times (unexecuted work / 0.1 s) squared. With 0.1 s of work, the queue admits
// as fast as the writer executes. If the writer pauses for a second, the work grows only to 0.3 s,
// and requests are still admitted at a tenth of that rate. So overload slows clients down evenly.
//
// The queue exceeds its capacity only during a stall: while batches fail, or wait for other writes.
// Afterwards it admits one request for every two that are stored, until the excess is gone.
//
// Has no thread, lock or clock. Not thread-safe.
class Backlog {
 public:
  // How often to ask again for a request that waits.
  static constexpr std::chrono::milliseconds kAdmitEvery{5};

  // `batcher` has `limits`. It, `pipeline` and `cost` must outlive *this.
  Backlog(const Batcher& batcher, const Pipeline& pipeline, const ExecutionCost& cost,
          const Batcher::Limits& limits)
      : batcher_(batcher), pipeline_(pipeline), cost_(cost), limits_(limits) {}

  // Whether a request of this size is within the capacity, and whether it is also within the pace.
  [[nodiscard]] bool has_capacity(std::size_t bytes) const;
  [[nodiscard]] bool admits(std::size_t bytes, TimePoint now) const;
  // Whether a request may wait beyond both.
  [[nodiscard]] bool may_grow(bool is_target_busy_with_other_writes, TimePoint now) const;
  // Whether the log has so little of this queue's work that it may get extra batches. Linearizable
  // reads and the writes of other nodes wait for all of it.
  [[nodiscard]] bool may_send_extra(TimePoint now) const;

  // Call it for each accepted request, before it is added here or to the batcher.
  void note_accepted(std::size_t bytes, TimePoint now);
  // Appends a request.
  void push(std::size_t bytes);
  // Removes the first request, which goes to the batcher.
  void pop(std::size_t bytes);

  // A batch of so many requests was stored. `is_replay`: they are of an earlier start.
  void delivered(std::uint64_t requests, bool is_replay, TimePoint now);
  // An idle queue gets a request.
  void note_start(TimePoint now) { delivered_at_ = now; }
  // A batch could not be stored.
  void failed(Code why, TimePoint now);

  [[nodiscard]] Code last_failure() const { return last_failure_; }
  [[nodiscard]] std::uint64_t requests() const { return requests_; }

 private:
  [[nodiscard]] double unexecuted_bytes() const {
    return static_cast<double>(pipeline_.unexecuted_bytes() + batcher_.bytes() + bytes_);
  }
  // The time that the pace sets aside for a request of this size.
  [[nodiscard]] Nanos time_for(std::size_t bytes, TimePoint now) const;

  const Batcher& batcher_;
  const Pipeline& pipeline_;
  const ExecutionCost& cost_;
  const Batcher::Limits limits_;
  std::uint64_t requests_ = 0;
  std::uint64_t bytes_ = 0;
  Code last_failure_ = Code::kOk;  // since the last delivery
  TimePoint failing_since_;
  bool is_stalled_ = false;
  bool is_catching_up_ = false;  // the queue has had too much work ever since a stall
  TimePoint delivered_at_;
  TimePoint paced_to_;        // the end of the time that admitted requests have used
  std::uint64_t credit_ = 0;  // stored requests for which none was admitted yet
};

}  // namespace rqlite::queue
