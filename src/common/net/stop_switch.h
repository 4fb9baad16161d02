#pragma once

#include <atomic>
#include <stop_token>
#include <string>
#include <string_view>

#include "common/base/mutex.h"

namespace rqlite::net {

// Lets an operator see the work on a request, and end it before its client does. Thread-safe.
class StopSwitch {
 public:
  // Call this before work that ends when is_on().
  void connect() {
    State unused = State::kUnused;
    state_.compare_exchange_strong(unused, State::kConnected);
  }
  // The same for work that waits, and so cannot look: turn_on() then stops `source`.
  void connect(std::stop_source source) EXCLUDES(mutex_);
  // Returns false if that would have no effect, because nothing is connected.
  bool turn_on() EXCLUDES(mutex_);
  [[nodiscard]] bool is_connected() const { return state_ != State::kUnused; }
  [[nodiscard]] bool is_on() const { return state_ == State::kOn; }

  // The step that the work has reached, for people. It is empty if the work has named none.
  void set_step(std::string_view step) EXCLUDES(mutex_);
  [[nodiscard]] std::string step() const EXCLUDES(mutex_);

 private:
  enum class State { kUnused, kConnected, kOn };
  std::atomic<State> state_{State::kUnused};
  mutable Mutex mutex_;
  std::stop_source source_ GUARDED_BY(mutex_){std::nostopstate};
  std::string step_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::net
