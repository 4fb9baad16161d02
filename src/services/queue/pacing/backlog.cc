#include "services/queue/pacing/backlog.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace rqlite::queue {
namespace {

// A healthy cluster refuses a batch now and then, for example while its leader changes.
constexpr std::chrono::seconds kStalledAfter{1};
// Batches that are delivered more often do not wait for other writes, however many there are.
constexpr std::chrono::milliseconds kHeldUpAfter{100};
// How much unused time the pace makes up for.
constexpr auto kBurstMax = 4 * Backlog::kAdmitEvery;
constexpr std::chrono::hours kNever{24 * 365 * 100};
// In seconds of work: the unit of the pace, and what only a stall or a very long pause exceeds.
constexpr double kUsualWork = 0.1;
constexpr double kWorkMax = 0.5;
constexpr std::uint64_t kStoredPerAdmitted = 2;
// Clients cannot save up for a burst while a large backlog drains.
constexpr std::uint64_t kCreditMax = 8192;

}  // namespace

Nanos Backlog::time_for(std::size_t bytes, TimePoint now) const {
  if (last_failure_ != Code::kOk) return {};
  const double cost = cost_.seconds_per_byte(now);
  const double fill = unexecuted_bytes() * cost / kUsualWork;
  const std::chrono::duration<double> time(static_cast<double>(bytes) * cost * fill * fill);
  return time < kNever ? std::chrono::duration_cast<Nanos>(time) : kNever;
}

bool Backlog::may_send_extra(TimePoint now) const {
  const double work =
      static_cast<double>(pipeline_.unexecuted_bytes()) * cost_.seconds_per_byte(now);
  // A backlog is to stay on disk.
  return work < (requests_ > 0 ? kUsualWork : kWorkMax);
}

bool Backlog::has_capacity(std::size_t bytes) const {
  return batcher_.requests() + requests_ < limits_.capacity &&
         batcher_.bytes() + bytes_ + bytes <= limits_.bytes_max;
}

bool Backlog::admits(std::size_t bytes, TimePoint now) const {
  return has_capacity(bytes) && paced_to_ + time_for(bytes, now) <= now;
}

bool Backlog::may_grow(bool is_target_busy_with_other_writes, TimePoint now) const {
  return is_stalled_ || credit_ >= kStoredPerAdmitted ||
         (is_target_busy_with_other_writes && now - delivered_at_ >= kHeldUpAfter);
}

void Backlog::note_accepted(std::size_t bytes, TimePoint now) {
  const TimePoint paced_to = paced_to_ + time_for(bytes, now);
  if (has_capacity(bytes) && paced_to <= now) {
    paced_to_ = std::max(paced_to, now - kBurstMax);
  } else {
    is_catching_up_ = true;
    credit_ -= std::min(credit_, kStoredPerAdmitted);
  }
}

void Backlog::push(std::size_t bytes) {
  requests_++;
  bytes_ += bytes;
}

void Backlog::pop(std::size_t bytes) {
  // The placeholder of a lost request has another size.
  bytes_ = --requests_ == 0 ? 0 : bytes_ - std::min<std::uint64_t>(bytes_, bytes);
}

void Backlog::delivered(std::uint64_t requests, bool is_replay, TimePoint now) {
  delivered_at_ = now;
  is_catching_up_ = (is_catching_up_ || is_replay || last_failure_ != Code::kOk) &&
                    unexecuted_bytes() * cost_.seconds_per_byte(now) >= kWorkMax / 2;
  last_failure_ = Code::kOk;
  is_stalled_ = false;
  const bool has_excess = is_replay || is_catching_up_ ||
                          batcher_.requests() + requests_ > limits_.capacity ||
                          batcher_.bytes() + bytes_ > limits_.bytes_max;
  credit_ = has_excess ? std::min(credit_ + requests, std::max(kCreditMax, requests)) : 0;
}

void Backlog::failed(Code why, TimePoint now) {
  if (std::exchange(last_failure_, why) == Code::kOk) failing_since_ = now;
  is_stalled_ = is_stalled_ || why == Code::kNoLeader || now - failing_since_ >= kStalledAfter;
}

}  // namespace rqlite::queue
