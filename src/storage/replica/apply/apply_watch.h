#pragma once

#include <atomic>
#include <chrono>
#include <optional>

#include "common/base/clock.h"
#include "storage/execution/running_request.h"

namespace rqlite::replica {

// Watches the request that is being applied, whose own thread can do nothing else. It logs one that
// takes long, and interrupts it when the node stops.
//
// Has no thread: its owner calls look() every kInterval. Threads: look() is called by one, the
// others by any.
class ApplyWatch {
 public:
  static constexpr std::chrono::milliseconds kInterval{250};

  // All must outlive *this. `write_timeout`: as in Resources.
  ApplyWatch(execution::RunningRequest& running, const Clock& clock, Nanos write_timeout);

  // Whether the request goes on, although it was interrupted a while ago: SQLite is in a step that
  // does not end.
  enum class Finding { kNothing, kIgnoresInterrupt };
  Finding look();

  // The node stops. From now on, a request is interrupted once it has run for some seconds.
  void begin_stop();

  // The request that has run for longer than any write should; nullopt if there is none.
  [[nodiscard]] std::optional<execution::RunningRequest::Report> stuck() const;

 private:
  execution::RunningRequest& running_;
  const Clock& clock_;
  const Nanos stuck_after_;
  std::atomic<TimePoint> stop_began_{TimePoint::max()};

  // Touched only by look().
  Nanos logged_at_{0};  // the time of the current request
  std::optional<TimePoint> interrupted_at_;
};

}  // namespace rqlite::replica
