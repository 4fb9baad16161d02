#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/base/clock.h"
#include "common/base/status.h"
#include "services/queue/pacing/batcher.h"
#include "services/queue/pacing/pipeline.h"
#include "storage/replica/write.h"

// Decides how fast a write queue accepts requests, and when it sends them. All functions are pure.
// docs/internals/queue.md has a worked example.
//
// The pace. Plain writes wait for the whole queue, so it has one rule of back-pressure: admitting a
// request takes its own cost, times (unexecuted work / 0.1 s) squared. With 0.1 s of work, the
// queue admits as fast as the writer executes. If the writer pauses for a second, the work grows
// only to 0.3 s, and requests are still admitted at a tenth of that rate. So overload slows senders
// evenly.
//
// Stalls. While batches fail, or wait for other writes, the queue exceeds its pace and its
// capacity, and the backlog waits in the spool. If the cause may be the queues' own load, it admits
// only as fast as the writer usually executes. Afterwards it admits one request for every two that
// are stored, until the excess is gone.
//
// Extra batches. A writer that commits late (replica/apply/late_commit.h) answers only about once a
// second, and not at all during a snapshot. So there may be more batches in flight than the limit:
// a full one at any time, and others every kExtraEvery.
//
// Deferrals. The leader may need several entries for a batch, and the batches behind it then fail.
// Each attempt is a copy in the log. So after a deferral, one batch is in flight at a time, of half
// the size. That size grows with each batch that needs only one entry, until it is no limit.
namespace rqlite::queue::pacing {

// Each batch in flight takes a connection to a remote leader.
inline constexpr std::chrono::milliseconds kExtraEvery{30};
// A backlog keeps the pipeline full, and a batch in flight is in memory three times.
inline constexpr std::size_t kBacklogBatchBytes = 128 << 10;

// With so much in flight, only extra batches are added.
struct InFlightLimits {
  std::size_t batches = 4;
  std::size_t bytes = 16 << 20;
  std::size_t statements = 1 << 19;  // none beyond these, because their results take memory
};

// What pacing remembers. Only the functions at the end of this file change it.
struct Account {
  TimePoint paced_to = {};      // the end of the time that admitted requests have used
  TimePoint delivered_at = {};  // or when an idle queue got a request

  Code last_failure = Code::kOk;  // since the last delivery
  TimePoint failing_since = {};
  bool is_stalled = false;
  bool is_catching_up = false;  // the queue has had too much work ever since a stall
  std::uint64_t credit = 0;     // stored requests for which none was admitted yet

  bool has_many_failures = false;                                  // in the last stored batch
  std::optional<std::size_t> bytes_after_deferral = std::nullopt;  // the limit for a batch
};

struct Amount {
  std::size_t requests = 0;
  std::size_t bytes = 0;
};

// All that pacing knows of a queue.
struct QueueState {
  Batcher::Limits waiting_limits = {};
  InFlightLimits in_flight_limits = {};
  Account account = {};
  bool is_idle = false;  // all accepted requests are settled

  // Accepted requests, from the last to the first.
  Amount backlog = {};  // only in the spool
  Amount in_batcher = {};
  Pipeline::InFlight in_flight = {};

  bool may_spool = false;  // a backlog would be on disk
  // See ExecutionCost.
  double seconds_per_byte = 0;
  double usual_seconds_per_byte = 0;

  bool may_send = true;    // false during a replay, and while dead letters cannot be written
  bool is_urgent = false;  // a client waits for space, or for accepted requests
  // Those of the Batcher, if it has requests.
  TimePoint oldest = {};
  std::optional<TimePoint> batcher_due = std::nullopt;
};

// The request that is next in line.
struct Candidate {
  std::size_t bytes = 0;
  bool fits_spool = true;  // see Spool::has_space()
};

struct Admission {
  enum class Reason : std::uint8_t {
    // It is admitted now:
    kWithinPace,
    kAsExcess,  // beyond the pace or the capacity, during or after a stall
    // It waits:
    kBeyondPace,
    kBeyondCapacity,
    kSpoolIsFull,
    // It is refused:
    kTooLarge,
  };
  Reason reason = Reason::kWithinPace;
  TimePoint paced_to = {};  // for the Account, if it is admitted
  // If it waits: when to ask again, unless the state changes before. Nullopt: only then.
  std::optional<TimePoint> ask_at = std::nullopt;

  [[nodiscard]] bool is_now() const { return reason <= Reason::kAsExcess; }
};
[[nodiscard]] Admission admit(const QueueState& queue, const replica::WriterLoad& writer,
                              const Candidate& candidate, TimePoint now);

// How much may pass a waiting request; see AdmissionQueue. Small requests can be slow ones, so the
// size of the passed request does not bound its wait.
[[nodiscard]] std::size_t passed_bytes_max(const QueueState& queue);

// Whether a request of this size is within the limits of those that are not in flight yet.
[[nodiscard]] bool has_capacity(const QueueState& queue, std::size_t bytes);

struct Slot {
  TimePoint from = TimePoint::min();
  std::size_t bytes_max = SIZE_MAX;
};
// From when another batch may be in flight, and its size. Nullopt: one must complete first.
[[nodiscard]] std::optional<Slot> next_slot(const QueueState& queue,
                                            const replica::WriterLoad& writer);
// The same for the requests that wait, which may also have to wait for more. Nullopt: the state
// must change first.
[[nodiscard]] std::optional<Slot> next_batch(const QueueState& queue,
                                             const replica::WriterLoad& writer);

// A batch that the leader has applied.
struct Delivery {
  Amount amount = {};
  std::size_t failures = 0;
  bool was_deferred = false;  // it has taken several entries
  bool is_replay = false;     // it is of an earlier start, which has more
};

// These return the account after an event. `queue` does not have the admitted request yet, and no
// longer has the delivered ones.
[[nodiscard]] Account after_admission(const QueueState& queue, const Admission& admission,
                                      TimePoint now);
[[nodiscard]] Account after_delivery(const QueueState& queue, const Delivery& delivery,
                                     TimePoint now);
// The first batch in flight could not be stored.
[[nodiscard]] Account after_failure(Account account, Code why, TimePoint now);

}  // namespace rqlite::queue::pacing
