#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/mutex.h"

namespace rqlite {

// Limits the bytes that large requests and results hold together. Each holds a Share.
//
// Two exceptions prevent a deadlock. A share that is alone always fits. And one caller of
// wait_to_hold() always proceeds, because other shares may be released only when it has finished.
//
// Thread-safe. Must outlive its shares.
class MemoryBudget {
 public:
  explicit MemoryBudget(std::size_t bytes_max = SIZE_MAX) : bytes_max_(bytes_max) {}

  // For one thread at a time. It only grows, until release().
  class Share {
   public:
    explicit Share(MemoryBudget& budget) : budget_(budget) {}
    ~Share() { release(); }
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    // Returns false, and changes nothing, if there is no room for `bytes` in all.
    [[nodiscard]] bool try_hold(std::size_t bytes) {
      if (bytes <= bytes_) return true;
      MutexLock lock(budget_.mutex_);
      if (!has_room(bytes) && budget_.report_.bytes > bytes_) {
        budget_.report_.refusals++;
        return false;
      }
      grow(bytes);
      return true;
    }

    // Blocks until there is room. Returns false if `gives_up`, which it asks now and then, says so.
    [[nodiscard]] bool wait_to_hold(std::size_t bytes, const std::function<bool()>& gives_up) {
      if (bytes <= bytes_) return true;
      for (bool is_first = true; !hold_soon(bytes, is_first); is_first = false) {
        if (gives_up()) return false;
      }
      return true;
    }

    // Counts bytes that are in memory already, even beyond the limit.
    void hold(std::size_t bytes) {
      if (bytes <= bytes_) return;
      MutexLock lock(budget_.mutex_);
      grow(bytes);
    }

    void release() {
      if (bytes_ == 0) return;
      MutexLock lock(budget_.mutex_);
      budget_.report_.bytes -= std::exchange(bytes_, 0);
      set_running(false);
      budget_.released_.notify_all();
    }

   private:
    static constexpr std::chrono::milliseconds kAskEvery{20};

    [[nodiscard]] bool has_room(std::size_t bytes) const REQUIRES(budget_.mutex_) {
      const std::size_t others = budget_.report_.bytes - bytes_;
      return bytes <= budget_.bytes_max_ && others <= budget_.bytes_max_ - bytes;
    }
    void grow(std::size_t bytes) REQUIRES(budget_.mutex_) {
      budget_.report_.bytes += bytes - bytes_;
      bytes_ = bytes;
    }
    void set_running(bool runs) REQUIRES(budget_.mutex_) {
      budget_.running_ += int{runs} - int{std::exchange(runs_, runs)};
    }
    // Waits for a moment at most.
    bool hold_soon(std::size_t bytes, bool is_first) {
      MutexLock lock(budget_.mutex_);
      set_running(false);
      if (!has_room(bytes) && budget_.running_ > 0) {
        if (is_first) budget_.report_.waits++;
        budget_.released_.wait_until(budget_.mutex_, std::chrono::steady_clock::now() + kAskEvery);
        if (!has_room(bytes) && budget_.running_ > 0) return false;
      }
      grow(bytes);
      set_running(true);
      return true;
    }

    MemoryBudget& budget_;
    std::size_t bytes_ = 0;
    bool runs_ = false;  // its last wait_to_hold() has succeeded
  };

  struct Report {
    std::size_t bytes = 0;       // of all shares
    std::uint64_t refusals = 0;  // by try_hold()
    std::uint64_t waits = 0;     // in wait_to_hold()
  };
  [[nodiscard]] Report report() const EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    return report_;
  }

 private:
  const std::size_t bytes_max_;
  mutable Mutex mutex_;
  CondVar released_;
  Report report_ GUARDED_BY(mutex_);
  int running_ GUARDED_BY(mutex_) = 0;  // shares with runs_
};

}  // namespace rqlite
