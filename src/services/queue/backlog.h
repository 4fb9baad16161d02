#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "common/base/clock.h"
#include "common/base/status.h"
#include "services/queue/batcher.h"
#include "services/queue/pipeline.h"

namespace rqlite::queue {

// Counts the accepted requests that wait only in the spool, behind those in the batcher, and
// decides whether another one may wait.
//
// Plain writes wait for the whole queue. So while batches can be delivered, the queue holds about
// its window: the bytes that it has lately stored in a short time. It admits requests at a pace
// that falls as the window fills, and equals the rate of storing when the window is full. So
// overload slows clients down evenly, and a large batch or a snapshot does not shut them out.
//
// The queue exceeds its capacity only during a stall: while batches fail, or wait for other writes.
// Afterwards it admits one request for every two that are stored, until the excess is gone.
//
// Has no thread, lock or clock. Not thread-safe.
class Backlog {
 public:
  // Even if each commit takes long, small requests must still share one.
  static constexpr std::size_t kWindowBytesMin = 256 << 10;

  // How often to ask again for a request that waits.
  static constexpr std::chrono::milliseconds kAdmitEvery{5};

  // `batcher` has `limits`. It and `pipeline` must outlive *this.
  Backlog(const Batcher& batcher, const Pipeline& pipeline, const Batcher::Limits& limits)
      : batcher_(batcher), pipeline_(pipeline), limits_(limits) {}

  // Whether a request of this size is within the capacity, and whether it is also within the pace.
  [[nodiscard]] bool has_capacity(std::size_t bytes) const;
  [[nodiscard]] bool admits(std::size_t bytes, TimePoint now) const;
  // Whether a request may wait beyond both.
  [[nodiscard]] bool may_grow(bool is_target_busy_with_other_writes, TimePoint now) const;

  // Call it for each accepted request, before it is added here or to the batcher.
  void note_accepted(std::size_t bytes, TimePoint now);
  // Appends a request.
  void push(std::size_t bytes);
  // Removes the first request, which goes to the batcher.
  void pop(std::size_t bytes);

  // A batch of so many requests was stored. `is_replay`: they are of an earlier start.
  void delivered(std::uint64_t requests, bool is_replay);
  // Lets the window fade until `now`, and adds the bytes of a stored batch.
  void measure(std::size_t bytes, TimePoint now);
  // A plain write waits for the queue. The window is smaller while more are to be expected.
  void note_plain_write(TimePoint now) { plain_write_at_ = now; }
  // A batch could not be stored.
  void failed(Code why, TimePoint now);

  [[nodiscard]] Code last_failure() const { return last_failure_; }
  [[nodiscard]] std::uint64_t requests() const { return requests_; }
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t window_bytes() const;

 private:
  // How many windows the queue holds.
  [[nodiscard]] double fill() const;
  // The time that the pace sets aside for a request of this size.
  [[nodiscard]] Nanos time_for(std::size_t bytes) const;

  const Batcher& batcher_;
  const Pipeline& pipeline_;
  const Batcher::Limits limits_;
  std::uint64_t requests_ = 0;
  std::uint64_t bytes_ = 0;
  Code last_failure_ = Code::kOk;  // since the last delivery
  TimePoint failing_since_;
  bool is_stalled_ = false;
  bool is_catching_up_ = false;  // the queue has exceeded its window ever since a stall
  double stored_bytes_ = 0;      // each batch's part fades with time
  double usual_bytes_ = 0;       // the same over a longer time
  TimePoint measured_at_;
  std::chrono::duration<double> window_{0};  // its time constant then
  TimePoint paced_to_;                       // the end of the time that admitted requests have used
  TimePoint plain_write_at_ = TimePoint::min();
  std::uint64_t credit_ = 0;  // stored requests for which none was admitted yet
};

}  // namespace rqlite::queue
