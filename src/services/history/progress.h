#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/mutex.h"
#include "common/base/status.h"

namespace rqlite::history {

// How far a long job has come, and the way to cancel it. Thread-safe.
class Progress {
 public:
  struct Report {
    std::string phase;  // for users: "replaying writes"
    std::uint64_t done = 0;
    std::uint64_t total = 0;  // 0: unknown

    [[nodiscard]] std::string text() const {
      return total == 0 ? phase : phase + ", " + std::to_string(100 * done / total) + "%";
    }
  };

  // The job calls these often. Both fail with kUnavailable once it is cancelled.
  Status update(std::string_view phase, std::uint64_t done, std::uint64_t total) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    report_.phase = phase;
    report_.done = done;
    report_.total = total;
    return check();
  }
  [[nodiscard]] Status check() const {
    return is_cancelled_ ? Status(Code::kUnavailable, "cancelled") : Status();
  }

  [[nodiscard]] Report report() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    return report_;
  }
  void cancel() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    is_cancelled_ = true;
    for (const std::function<void()>& each : interrupts_) each();
  }

  // While it exists, cancel() also calls `interrupt`, to end a long step of the job. They nest.
  class Interruptible {
   public:
    Interruptible(Progress& progress, std::function<void()> interrupt) : progress_(progress) {
      MutexLock lock(progress_.mutex_);
      progress_.interrupts_.push_back(std::move(interrupt));
      if (progress_.is_cancelled_) progress_.interrupts_.back()();
    }
    ~Interruptible() {
      MutexLock lock(progress_.mutex_);
      progress_.interrupts_.pop_back();
    }
    Interruptible(const Interruptible&) = delete;
    Interruptible& operator=(const Interruptible&) = delete;

   private:
    Progress& progress_;
  };

 private:
  std::atomic<bool> is_cancelled_{false};
  Mutex mutex_;
  Report report_ GUARDED_BY(mutex_);
  std::vector<std::function<void()>> interrupts_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::history
