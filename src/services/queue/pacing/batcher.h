#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "common/base/clock.h"
#include "common/base/status.h"
#include "services/queue/request.h"

namespace rqlite::queue {

// Why a batch was sent: it is large enough or the queue is full; its oldest request has waited for
// the timeout; a client waits for an outcome; the queue is being drained.
enum class FlushReason : std::uint8_t { kSize, kTime, kWaiter, kDrain };
inline constexpr std::size_t kFlushReasons = 4;

// A batch, with data for the statistics.
struct Batch {
  std::vector<Request> requests;
  std::vector<TimePoint> arrived;  // of each
  FlushReason reason = FlushReason::kSize;
};

// Groups waiting requests into batches, and decides when a batch is due.
//
// Has no thread, lock or clock: the caller passes the time. Not thread-safe.
//
// Invariants: requests leave in order of arrival. At most Limits::capacity requests, with
// Limits::bytes_max bytes, wait. A batch takes all waiting requests up to `batch_bytes_max` and
// `batch_statements_max`; a single larger request is a batch of its own.
class Batcher {
 public:
  struct Limits {
    std::size_t capacity = 1024;            // requests allowed to wait
    std::size_t bytes_max = 64 << 20;       // encoded bytes allowed to wait, and in one request
    std::size_t batch_size = 128;           // a batch of this size is due
    std::size_t batch_bytes_max = 4 << 20;  // encoded bytes in one batch
    // Every member holds the results of a batch in memory, and each is larger than a short
    // statement.
    std::size_t batch_statements_max = 1 << 18;
    // How long a request waits for a batch to fill; 0: until it is full.
    std::chrono::nanoseconds timeout{std::chrono::milliseconds(50)};
  };

  explicit Batcher(Limits limits) : limits_(limits) {}

  // Whether a request of this size fits: ok, kFull (for now) or kTooLarge (never).
  [[nodiscard]] Status has_room(std::size_t bytes) const;

  // Appends `request`. Precondition: has_room().
  void push(Request request, TimePoint now);

  // When the next batch is due: immediately if it is large enough or a client waits for an outcome,
  // else `timeout` after the oldest request's arrival; nullopt if never.
  [[nodiscard]] std::optional<TimePoint> due() const;

  // From now on all requests are due immediately.
  void drain() { draining_ = true; }

  // Removes and returns the next batch, which has one request or at most `bytes_max`. Precondition:
  // requests() > 0.
  [[nodiscard]] Batch take(std::size_t bytes_max = SIZE_MAX);

  [[nodiscard]] std::size_t requests() const { return waiting_.size(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // Arrival of the oldest request. Precondition: requests() > 0.
  [[nodiscard]] TimePoint oldest() const { return waiting_.front().arrived; }

 private:
  struct Waiting {
    Request request;
    TimePoint arrived;
  };

  // Why a batch is due immediately; nullopt if none is.
  [[nodiscard]] std::optional<FlushReason> due_at_once() const;
  // Length of the longest prefix of `waiting_` that fits in one batch.
  [[nodiscard]] std::size_t prefix_that_fits(std::size_t bytes_max) const;

  const Limits limits_;
  std::deque<Waiting> waiting_;
  std::size_t bytes_ = 0;    // of waiting_
  std::size_t waiters_ = 0;  // in waiting_
  bool draining_ = false;
};

}  // namespace rqlite::queue
