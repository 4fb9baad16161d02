#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <thread>
#include <utility>

#include "common/base/thread.h"

namespace rqlite::rqlited {

// Calls `on_stop` on its own thread when a stop is wanted: for a step of the start that blocks.
class StopWatch {
 public:
  StopWatch(std::function<bool()> stop_is_wanted, std::function<void()> on_stop)
      : thread_("stop-watch",
                [this, stop_is_wanted = std::move(stop_is_wanted), on_stop = std::move(on_stop)] {
                  while (!over_) {
                    if (stop_is_wanted()) return on_stop();
                    std::this_thread::sleep_for(std::chrono::milliseconds(20));
                  }
                }) {}
  ~StopWatch() {
    over_ = true;
    thread_.join();
  }
  StopWatch(const StopWatch&) = delete;
  StopWatch& operator=(const StopWatch&) = delete;

 private:
  std::atomic<bool> over_{false};
  Thread thread_;
};

}  // namespace rqlite::rqlited
