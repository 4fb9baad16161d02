#include "cluster/port/clock_check.h"

#include <chrono>

namespace rqlite::port {
namespace {

using namespace std::chrono_literals;

constexpr auto kAskEvery = 1min;
// Clocks that are synchronized over a network differ by milliseconds.
constexpr auto kDifferenceMin = 10s;

}  // namespace

bool ClockCheck::is_due(TimePoint now) {
  if (now < next_) return false;
  next_ = now + kAskEvery;
  return true;
}

std::optional<std::chrono::seconds> ClockCheck::heard(raft::RaftId member, WallTime theirs,
                                                      WallTime asked, WallTime answered) {
  using std::chrono::seconds;
  seconds ahead{0};
  if (theirs > answered) ahead = std::chrono::duration_cast<seconds>(theirs - answered);
  // Dates have whole seconds, so theirs may be up to one later.
  if (theirs + 1s < asked) ahead = -std::chrono::duration_cast<seconds>(asked - theirs - 1s);
  const bool differs = std::chrono::abs(ahead) >= kDifferenceMin;
  MutexLock lock(mutex_);
  const auto told = told_.find(member);
  if (!differs) return told_.erase(member) > 0 ? std::optional(seconds(0)) : std::nullopt;
  if (told != told_.end() && std::chrono::abs(told->second - ahead) < kDifferenceMin) {
    return std::nullopt;
  }
  told_[member] = ahead;
  return ahead;
}

}  // namespace rqlite::port
