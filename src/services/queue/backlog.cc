#include "services/queue/backlog.h"

#include <algorithm>
#include <chrono>
#include <cmath>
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
// The time constant with which stored bytes fade. A shorter one would leave merged batches too
// small.
constexpr std::chrono::duration<double> kWindow{0.25};
// A plain write waits for the window twice, in the queue and in the log, and perhaps for a
// snapshot.
constexpr std::chrono::duration<double> kWindowBesidePlainWrites{0.08};
constexpr std::chrono::seconds kPlainWritesExpectedFor{10};
// A snapshot can hold the leader for seconds. Unless plain writes would wait behind them, requests
// still get a part of the usual rate, which fades with this time constant.
constexpr std::chrono::duration<double> kUsualFor{4};
constexpr double kSlowdownMax = 5;
constexpr std::uint64_t kStoredPerAdmitted = 2;
// Clients cannot save up for a burst while a large backlog drains.
constexpr std::uint64_t kCreditMax = 8192;

}  // namespace

std::size_t Backlog::window_bytes() const {
  return std::max(kWindowBytesMin, static_cast<std::size_t>(stored_bytes_));
}

double Backlog::fill() const {
  return static_cast<double>(pipeline_.bytes() + batcher_.bytes() + bytes_) /
         static_cast<double>(window_bytes());
}

// With the sixth power, half a window costs nearly no time, and the queue reaches only 1.6 windows
// if nothing is stored for a second.
Nanos Backlog::time_for(std::size_t bytes) const {
  if (last_failure_ != Code::kOk) return {};
  const double cube = fill() * fill() * fill();
  const double windows = static_cast<double>(bytes) / static_cast<double>(window_bytes());
  std::chrono::duration<double> time = window_ * windows * cube * cube;
  if (window_ == kWindow && usual_bytes_ > 0) {
    time = std::min(time, kUsualFor * kSlowdownMax * (static_cast<double>(bytes) / usual_bytes_));
  }
  return time < kNever ? std::chrono::duration_cast<Nanos>(time) : kNever;
}

void Backlog::measure(std::size_t bytes, TimePoint now) {
  const bool has_plain_writes = now - kPlainWritesExpectedFor < plain_write_at_;
  window_ = has_plain_writes ? kWindowBesidePlainWrites : kWindow;
  const Nanos passed = now - std::exchange(measured_at_, now);
  stored_bytes_ = stored_bytes_ * std::exp(-passed / window_) + static_cast<double>(bytes);
  usual_bytes_ = usual_bytes_ * std::exp(-passed / kUsualFor) + static_cast<double>(bytes);
}

bool Backlog::has_capacity(std::size_t bytes) const {
  return batcher_.requests() + requests_ < limits_.capacity &&
         batcher_.bytes() + bytes_ + bytes <= limits_.bytes_max;
}

bool Backlog::admits(std::size_t bytes, TimePoint now) const {
  return has_capacity(bytes) && paced_to_ + time_for(bytes) <= now;
}

bool Backlog::may_grow(bool is_target_busy_with_other_writes, TimePoint now) const {
  return is_stalled_ || credit_ >= kStoredPerAdmitted ||
         (is_target_busy_with_other_writes && now - measured_at_ >= kHeldUpAfter);
}

void Backlog::note_accepted(std::size_t bytes, TimePoint now) {
  const TimePoint paced_to = paced_to_ + time_for(bytes);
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

void Backlog::delivered(std::uint64_t requests, bool is_replay) {
  is_catching_up_ = (is_catching_up_ || is_replay || last_failure_ != Code::kOk) && fill() >= 1;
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
