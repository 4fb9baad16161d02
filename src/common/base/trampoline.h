#pragma once

#include <utility>

#include "common/base/unique_function.h"

namespace rqlite {

// Runs the first steps of a chain of callbacks one after the other, without recursion and without a
// round through the thread's queue for each. The chain's later steps must take that round, so that
// other work gets its turn.
class Trampoline {
 public:
  static constexpr int kDeferredMax = 4;

  // Calls `first`, and then the steps that are deferred meanwhile. `chain` only identifies them.
  template <typename First>
  static void run(const void* chain, const First& first) {
    Trampoline own(chain);
    first();
    while (own.next_) std::exchange(own.next_, {})();
  }

  // Takes `step` if this thread is inside run() for `chain`, and accepts another one.
  [[nodiscard]] static bool defer(const void* chain, UniqueFunction<void()>& step) {
    Trampoline* const own = current_;
    if (own == nullptr || own->chain_ != chain || own->next_ || own->deferred_ == kDeferredMax)
      return false;
    own->deferred_++;
    own->next_ = std::move(step);
    return true;
  }

  Trampoline(const Trampoline&) = delete;
  Trampoline& operator=(const Trampoline&) = delete;

 private:
  explicit Trampoline(const void* chain) : chain_(chain), outer_(std::exchange(current_, this)) {}
  ~Trampoline() { current_ = outer_; }

  static inline thread_local Trampoline* current_ = nullptr;

  const void* const chain_;
  Trampoline* const outer_;
  UniqueFunction<void()> next_;
  int deferred_ = 0;
};

}  // namespace rqlite
