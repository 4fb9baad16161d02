#pragma once

#include <atomic>
#include <functional>

#include "common/base/thread.h"

namespace rqlite::terminal {

// Calls a function when the user presses Ctrl-C, instead of ending the process. Create it before
// all other threads.
class InterruptWatch {
 public:
  // `on_interrupt` runs on a thread of its own.
  explicit InterruptWatch(std::function<void()> on_interrupt);
  ~InterruptWatch();
  InterruptWatch(const InterruptWatch&) = delete;

 private:
  std::atomic<bool> is_stopping_{false};
  Thread thread_;
};

}  // namespace rqlite::terminal
