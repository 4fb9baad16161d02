#include "services/queue/pacing.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace rqlite::queue::pacing {
namespace {

using Reason = Admission::Reason;

// In seconds of work: the unit of the pace, what is still too much after a stall, and what may pass
// a waiting request.
constexpr double kUsualWork = 0.1;
constexpr double kExcessWork = 0.25;
constexpr double kPassingWork = 0.5;
// Nothing tells the queue when the cost has changed, or another write has become long.
constexpr std::chrono::milliseconds kAskEvery{5};
// How much unused time the pace makes up for.
constexpr auto kBurstMax = 4 * kAskEvery;
constexpr std::chrono::hours kNever{24 * 365 * 100};

// A healthy cluster refuses a batch now and then, for example while its leader changes.
constexpr std::chrono::seconds kStalledAfter{1};
// Batches that are delivered more often do not wait for other writes, however many there are.
constexpr std::chrono::milliseconds kHeldUpAfter{100};
constexpr std::uint64_t kStoredPerAdmitted = 2;

// The replicated state keeps only 10,000 failures of a stream for a batch that is sent again. So
// there are no extra batches while more than one of so many requests fails.
constexpr std::size_t kRequestsPerFailure = 64;

// The seconds that the writer needs for all accepted requests.
double unexecuted_work(const QueueState& queue) {
  const std::size_t bytes =
      queue.in_flight.unexecuted_bytes + queue.in_batcher.bytes + queue.backlog.bytes;
  return static_cast<double>(bytes) * queue.seconds_per_byte;
}

Nanos time_of(double seconds) {
  const std::chrono::duration<double> time(seconds);
  return time < kNever ? std::chrono::duration_cast<Nanos>(time) : kNever;
}

// The time that the pace sets aside for a request of this size.
Nanos time_for(const QueueState& queue, std::size_t bytes) {
  const double fill = unexecuted_work(queue) / kUsualWork;
  return time_of(static_cast<double>(bytes) * queue.seconds_per_byte * fill * fill);
}

enum class Stall : std::uint8_t {
  kNone,
  kOverload,  // a queued statement runs for long, or the leader does not answer in time
  kOutage,    // the leader takes no batches, or its writer does other work
};

Stall stall_of(const Account& account, const replica::WriterLoad& writer, TimePoint now) {
  if (account.is_stalled)
    return account.last_failure == Code::kUnknown ? Stall::kOverload : Stall::kOutage;
  if (writer.runs_long_batch) return Stall::kOverload;
  const bool is_held_up =
      writer.is_busy_with_other_writes && now - account.delivered_at >= kHeldUpAfter;
  return is_held_up ? Stall::kOutage : Stall::kNone;
}

// A backlog is to stay on disk: linearizable reads and the writes of other nodes wait for all that
// is in the log. Without a backlog, the pace bounds that.
bool may_send_extra(const QueueState& queue) {
  const auto bytes = static_cast<double>(queue.in_flight.unexecuted_bytes);
  return queue.backlog.requests == 0 || bytes * queue.seconds_per_byte < kUsualWork;
}

std::optional<std::size_t> bytes_after(const Delivery& delivery, const QueueState& queue) {
  constexpr std::size_t kGrowthBytesMin = 1024;
  if (delivery.was_deferred) return delivery.amount.bytes / 2;
  const std::optional<std::size_t> before = queue.account.bytes_after_deferral;
  if (!before) return std::nullopt;
  const std::size_t bytes = *before + std::max(*before / 8, kGrowthBytesMin);
  const InFlightLimits& limits = queue.in_flight_limits;
  return bytes < limits.bytes / limits.batches ? std::optional(bytes) : std::nullopt;
}

}  // namespace

std::size_t passed_bytes_max(const QueueState& queue) {
  constexpr double kSecondsPerByteMin = 1e-12;  // the cost is 0 until it is known
  return static_cast<std::size_t>(kPassingWork /
                                  std::max(queue.seconds_per_byte, kSecondsPerByteMin));
}

bool has_capacity(const QueueState& queue, std::size_t bytes) {
  const Batcher::Limits& limits = queue.waiting_limits;
  return queue.in_batcher.requests + queue.backlog.requests < limits.capacity &&
         queue.in_batcher.bytes + queue.backlog.bytes + bytes <= limits.bytes_max;
}

Admission admit(const QueueState& queue, const replica::WriterLoad& writer,
                const Candidate& candidate, TimePoint now) {
  const Account& account = queue.account;
  if (candidate.bytes > queue.waiting_limits.bytes_max) return {Reason::kTooLarge};
  const auto wait = [now](Reason why) { return Admission{why, {}, now + kAskEvery}; };
  if (!candidate.fits_spool) return wait(Reason::kSpoolIsFull);

  const bool fits = has_capacity(queue, candidate.bytes);
  const auto is_paid = [&](Nanos time) { return account.paced_to + time <= now; };
  const auto pay = [&](Nanos time) { return std::max(account.paced_to + time, now - kBurstMax); };
  if (const Nanos time = time_for(queue, candidate.bytes); fits && is_paid(time))
    return {Reason::kWithinPace, pay(time)};
  if (!fits && !queue.may_spool) return {Reason::kBeyondCapacity};

  const Stall stall = stall_of(account, writer, now);
  if (stall == Stall::kOutage || account.credit >= kStoredPerAdmitted)
    return {Reason::kAsExcess, account.paced_to};
  const Nanos usual = time_of(static_cast<double>(candidate.bytes) * queue.usual_seconds_per_byte);
  if (stall == Stall::kOverload && is_paid(usual)) return {Reason::kAsExcess, pay(usual)};
  return wait(fits ? Reason::kBeyondPace : Reason::kBeyondCapacity);
}

std::optional<Slot> next_slot(const QueueState& queue, const replica::WriterLoad& writer) {
  const Account& account = queue.account;
  const Pipeline::InFlight& in_flight = queue.in_flight;
  const InFlightLimits& limits = queue.in_flight_limits;
  if (!queue.may_send || in_flight.has_lost_batch) return std::nullopt;
  if (in_flight.batches == 0)
    return Slot{.bytes_max = account.bytes_after_deferral.value_or(SIZE_MAX)};
  if (account.bytes_after_deferral || in_flight.statements >= limits.statements)
    return std::nullopt;
  if (in_flight.batches < limits.batches && in_flight.bytes < limits.bytes) return Slot();
  const bool may_be_extra =
      in_flight.bytes < writer.in_flight_bytes_max && !account.has_many_failures &&
      std::max(in_flight.statements, in_flight.requests) < limits.statements / 2 &&
      may_send_extra(queue);
  return may_be_extra ? std::optional(Slot{in_flight.added_at + kExtraEvery}) : std::nullopt;
}

std::optional<Slot> next_batch(const QueueState& queue, const replica::WriterLoad& writer) {
  if (queue.in_batcher.requests == 0) return std::nullopt;
  const bool has_backlog = queue.backlog.requests > 0;
  const std::optional<TimePoint> due =
      queue.is_urgent || has_backlog ? queue.oldest : queue.batcher_due;
  const std::optional<Slot> slot = next_slot(queue, writer);
  if (!due || !slot) return std::nullopt;
  const Batcher::Limits& limits = queue.waiting_limits;
  const bool is_full = has_backlog || 2 * queue.in_batcher.requests >= limits.capacity ||
                       queue.in_batcher.bytes >= std::min(kBacklogBatchBytes, limits.bytes_max / 2);
  return Slot{is_full ? *due : std::max(*due, slot->from), slot->bytes_max};
}

Account after_admission(const QueueState& queue, const Admission& admission, TimePoint now) {
  Account account = queue.account;
  if (queue.is_idle) account.delivered_at = now;
  account.paced_to = admission.paced_to;
  if (admission.reason == Reason::kAsExcess) {
    account.is_catching_up = true;
    account.credit -= std::min(account.credit, kStoredPerAdmitted);
  }
  return account;
}

Account after_delivery(const QueueState& queue, const Delivery& delivery, TimePoint now) {
  Account account = queue.account;
  account.delivered_at = now;
  const bool has_failed = std::exchange(account.last_failure, Code::kOk) != Code::kOk;
  account.is_stalled = false;
  account.is_catching_up = (account.is_catching_up || delivery.is_replay || has_failed) &&
                           unexecuted_work(queue) >= kExcessWork;
  const Batcher::Limits& limits = queue.waiting_limits;
  const bool has_excess = delivery.is_replay || account.is_catching_up ||
                          queue.in_batcher.requests + queue.backlog.requests > limits.capacity ||
                          queue.in_batcher.bytes + queue.backlog.bytes > limits.bytes_max;
  const std::uint64_t stored = delivery.amount.requests;
  account.credit = has_excess ? account.credit + stored : 0;
  account.has_many_failures = delivery.failures * kRequestsPerFailure > stored;
  account.bytes_after_deferral = bytes_after(delivery, queue);
  return account;
}

Account after_failure(Account account, Code why, TimePoint now) {
  if (std::exchange(account.last_failure, why) == Code::kOk) account.failing_since = now;
  account.is_stalled |= why == Code::kNoLeader || now - account.failing_since >= kStalledAfter;
  return account;
}

}  // namespace rqlite::queue::pacing
