#include "storage/replica/apply/apply_watch.h"

#include <algorithm>

#include "common/base/duration.h"
#include "common/base/json_text.h"
#include "common/base/log.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

// The log names a request after this time, and again whenever its time has doubled.
constexpr Nanos kLoggedAfter = 5s;
// Without -write-timeout, a request is stuck after the default of that flag.
constexpr Nanos kStuckWithoutTimeout = 10min;
// A stop waits so long for one request, and so long for all that are committed.
constexpr Nanos kStopWaitsForRequest = 3s;
constexpr Nanos kStopWaitsForAll = 15s;
constexpr Nanos kInterruptTakesEffect = 5s;

}  // namespace

ApplyWatch::ApplyWatch(execution::RunningRequest& running, const Clock& clock, Nanos write_timeout)
    : running_(running),
      clock_(clock),
      stuck_after_(write_timeout > Nanos(0) ? std::max(write_timeout, kLoggedAfter)
                                            : kStuckWithoutTimeout) {}

ApplyWatch::Finding ApplyWatch::look() {
  const std::optional<execution::RunningRequest::Report> request = running_.report();
  if (!request || request->time < logged_at_) logged_at_ = Nanos(0);
  if (!request) return Finding::kNothing;
  if (request->time >= std::max(kLoggedAfter, 2 * logged_at_)) {
    logged_at_ = request->time;
    log("store", "other writes wait for request {}{}, which has run for {}{}: {}", request->name(),
        request->user.empty() ? "" : " of user " + json_string(request->user),
        format_duration(std::chrono::floor<std::chrono::seconds>(request->time)),
        request->is_open ? " (POST /activity?stop=" + request->name() + " cancels it)" : "",
        request->sql);
  }
  const TimePoint now = clock_.now();
  if (interrupted_at_) {
    running_.interrupt();  // again, in case a snapshot has been installed since
    const bool goes_on = std::min(request->time, now - *interrupted_at_) >= kInterruptTakesEffect;
    return goes_on ? Finding::kIgnoresInterrupt : Finding::kNothing;
  }
  const TimePoint stop_began = stop_began_;
  if (stop_began <= now &&
      (request->time >= kStopWaitsForRequest || now - stop_began >= kStopWaitsForAll)) {
    log("store", "interrupting request {} to shut down: {}", request->name(), request->sql);
    running_.interrupt();
    interrupted_at_ = now;
  }
  return Finding::kNothing;
}

void ApplyWatch::begin_stop() {
  TimePoint never = TimePoint::max();
  stop_began_.compare_exchange_strong(never, clock_.now());
}

std::optional<execution::RunningRequest::Report> ApplyWatch::stuck() const {
  std::optional<execution::RunningRequest::Report> request = running_.report();
  return request && request->time >= stuck_after_ ? request : std::nullopt;
}

}  // namespace rqlite::replica
