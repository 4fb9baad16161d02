#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "common/base/check.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"

namespace rqlite {

// Lets a loop sleep. In tests it returns at once.
class Sleeper {
 public:
  virtual ~Sleeper() = default;
  // Blocks for `time`, or until it is woken. Returns false if the caller should stop.
  [[nodiscard]] virtual bool sleep(Nanos time) = 0;
};

// Lets a thread wait, and another one stop it at any time. Thread-safe.
class Pause final : public Sleeper {
 public:
  explicit Pause(const Clock& clock) : clock_(clock) {}  // must outlive it

  [[nodiscard]] bool sleep(Nanos time) override EXCLUDES(mutex_);
  // Ends the current sleep, or else the next one.
  void wake() EXCLUDES(mutex_);

  // Blocks until `condition` holds. Checks it under a lock, at first and after each change().
  // Returns false if it does not hold after stop() or at the deadline.
  [[nodiscard]] bool wait(const std::function<bool()>& condition,
                          TimePoint deadline = TimePoint::max()) EXCLUDES(mutex_);
  // Runs `apply` under the same lock.
  void change(const std::function<void()>& apply) EXCLUDES(mutex_);

  // Ends all current and future waits.
  void stop() EXCLUDES(mutex_);
  [[nodiscard]] bool is_stopped() const EXCLUDES(mutex_);

  [[nodiscard]] const Clock& clock() const noexcept { return clock_; }

 private:
  const Clock& clock_;
  mutable Mutex mutex_;
  CondVar changed_;
  bool stopped_ GUARDED_BY(mutex_) = false;
  bool woken_ GUARDED_BY(mutex_) = false;
};

// A result that comes by a callback, maybe after the waiting thread has given up. It can be
// taken once. `Awaited<>` has no content, and only says that something has happened.
template <typename Value = std::monostate>
class Awaited {
 public:
  // For a wait that nobody stops, on the system's clock.
  Awaited() : Awaited(std::make_shared<Pause>(system_clock())) {}
  // Stopping `pause` ends the wait.
  explicit Awaited(std::shared_ptr<Pause> pause) : state_(std::make_shared<State>()) {
    state_->pause = std::move(pause);
  }

  // The callback that sets the value, on any thread.
  [[nodiscard]] auto taker() const {
    return [state = state_](Value value) {
      state->pause->change([&] { state->value.emplace(std::move(value)); });
    };
  }
  // Takes the value. Nullopt: there was none until `deadline`, or the pause was stopped.
  [[nodiscard]] std::optional<Value> wait_until(TimePoint deadline) const {
    if (!state_->pause->wait([this] { return state_->value.has_value(); }, deadline)) return {};
    return std::move(state_->value);
  }
  [[nodiscard]] std::optional<Value> wait_for(Nanos timeout) const {
    return wait_until(later(state_->pause->clock().now(), timeout));
  }
  // Blocks until there is a value, and takes it. Precondition: nobody stops the pause.
  Value get() const {
    std::optional<Value> value = wait_until(TimePoint::max());
    CHECK(value.has_value());
    return std::move(*value);
  }

 private:
  struct State {
    std::shared_ptr<Pause> pause;
    std::optional<Value> value;  // guarded by the pause's lock
  };
  const std::shared_ptr<State> state_;
};

}  // namespace rqlite
