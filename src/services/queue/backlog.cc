#include "services/queue/backlog.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <utility>

namespace rqlite::queue {
namespace {

// A healthy cluster refuses a batch now and then, for example while its leader changes.
constexpr std::chrono::seconds kStalledAfter{1};
// The time constant with which stored bytes fade. A shorter one would leave merged batches too
// small.
constexpr std::chrono::duration<double> kWindow{0.25};
// A plain write waits for the window twice, in the queue and in the log, and perhaps for a
// snapshot.
constexpr std::chrono::duration<double> kWindowBesidePlainWrites{0.08};
constexpr std::chrono::seconds kPlainWritesExpectedFor{10};
constexpr std::uint64_t kStoredPerAdmitted = 2;
// Clients cannot save up for a burst while a large backlog drains.
constexpr std::uint64_t kCreditMax = 8192;

}  // namespace

std::size_t Backlog::window_bytes() const {
  return std::max(kWindowBytesMin, static_cast<std::size_t>(stored_bytes_));
}

bool Backlog::is_window_full() const {
  return pipeline_.bytes() + batcher_.bytes() + bytes_ >= window_bytes();
}

void Backlog::measure(std::size_t bytes, TimePoint now) {
  const bool has_plain_writes = now - kPlainWritesExpectedFor < plain_write_at_;
  const auto window = has_plain_writes ? kWindowBesidePlainWrites : kWindow;
  stored_bytes_ *= std::exp(-(now - std::exchange(measured_at_, now)) / window);
  stored_bytes_ += static_cast<double>(bytes);
}

bool Backlog::has_capacity(std::size_t bytes) const {
  if (last_failure_ == Code::kOk && is_window_full()) return false;
  return batcher_.requests() + requests_ < limits_.capacity &&
         batcher_.bytes() + bytes_ + bytes <= limits_.bytes_max;
}

bool Backlog::may_grow() const { return is_stalled_ || credit_ >= kStoredPerAdmitted; }

void Backlog::push(std::size_t bytes) {
  if (!has_capacity(bytes)) credit_ -= std::min(credit_, kStoredPerAdmitted);
  requests_++;
  bytes_ += bytes;
}

void Backlog::pop(std::size_t bytes) {
  // The placeholder of a lost request has another size.
  bytes_ = --requests_ == 0 ? 0 : bytes_ - std::min<std::uint64_t>(bytes_, bytes);
}

void Backlog::delivered(std::uint64_t requests, bool is_replay) {
  is_catching_up_ =
      (is_catching_up_ || is_replay || last_failure_ != Code::kOk) && is_window_full();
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
