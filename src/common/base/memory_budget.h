#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <utility>

#include "common/base/mutex.h"

namespace rqlite {

// Limits the bytes that requests and large results hold together. Each holds a Share.
//
// Requests do not wait: try_hold() refuses them. Results may stay for as long as a slow client
// reads, so they never take the last eighth away from requests. Callers of wait_to_hold() that
// fit go on at once. The others are served in the order of their first call, and wait only for
// those that came before them.
//
// Small bodies are counted apart, against a second limit of the same size. Otherwise one large
// request would shut them all out, and a crowd of them would shut out all large work.
//
// Two exceptions prevent a deadlock. A share that is alone always fits. And the earliest caller of
// wait_to_hold() always proceeds, because other shares may be released only when it has finished.
//
// Thread-safe. Must outlive its shares.
class MemoryBudget {
 public:
  // A shorter body is not counted, so most requests take no lock and are never refused. It takes
  // less memory than its connection, and the number of connections is limited.
  static constexpr std::size_t kCountedBodyBytes = 4 << 10;
  static constexpr std::size_t kSmallBodyBytesMax = 256 << 10;

  explicit MemoryBudget(std::size_t bytes_max = SIZE_MAX) : bytes_max_(bytes_max) {}

  // For one thread at a time. It only grows, until release().
  class Share {
   public:
    explicit Share(MemoryBudget& budget) : budget_(budget) {}
    ~Share() { release(); }
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    // For a request. Returns false, and changes nothing, if `bytes` in all do not fit.
    // If the same request has other shares, of up to `own_bytes`, it is still alone beside them.
    [[nodiscard]] bool try_hold(std::size_t bytes, std::size_t own_bytes = 0) {
      if (bytes <= bytes_) return true;
      MutexLock lock(budget_.mutex_);
      const bool is_alone = budget_.report_.bytes - bytes_ <= own_bytes;
      if (!is_alone && !budget_.fits(bytes - bytes_, budget_.taken_from_requests())) {
        budget_.report_.refusals++;
        return false;
      }
      request_bytes_ += bytes - bytes_;
      budget_.request_bytes_ += bytes - bytes_;
      grow(bytes);
      release_small();
      return true;
    }
    // The same for the bytes of a body that have arrived so far, which may still be small.
    [[nodiscard]] bool try_hold_body(std::size_t bytes, std::size_t own_bytes = 0) {
      if (bytes < kCountedBodyBytes || bytes <= small_bytes_) return true;
      if (bytes > kSmallBodyBytesMax || bytes_ > 0) return try_hold(bytes, own_bytes);
      MutexLock lock(budget_.mutex_);
      const std::size_t others = budget_.report_.small_bytes - small_bytes_;
      if (others > own_bytes && !budget_.fits(bytes, others)) {
        budget_.report_.refusals++;
        return false;
      }
      budget_.report_.small_bytes = others + bytes;
      small_bytes_ = bytes;
      return true;
    }

    // Blocks until there is room. Returns false if `gives_up`, which it asks now and then, says so.
    [[nodiscard]] bool wait_to_hold(std::size_t bytes, const std::function<bool()>& gives_up) {
      if (bytes <= bytes_) return true;
      for (bool is_first = true; !hold_soon(bytes, is_first); is_first = false) {
        if (!gives_up()) continue;
        MutexLock lock(budget_.mutex_);
        leave_line();
        return false;
      }
      return true;
    }

    // Takes the place in the order that the first call of wait_to_hold() would.
    void take_ticket() {
      MutexLock lock(budget_.mutex_);
      if (ticket_ == 0) ticket_ = ++budget_.tickets_;
      budget_.running_.insert(ticket_);
    }

    // Counts bytes that are in memory already, even beyond the limit.
    void hold(std::size_t bytes) {
      if (bytes <= bytes_) return;
      MutexLock lock(budget_.mutex_);
      grow(bytes);
    }

    void release() {
      const std::uint64_t ticket = std::exchange(ticket_, 0);
      if (bytes_ == 0 && small_bytes_ == 0 && ticket == 0) return;
      MutexLock lock(budget_.mutex_);
      release_small();
      budget_.report_.bytes -= std::exchange(bytes_, 0);
      budget_.request_bytes_ -= std::exchange(request_bytes_, 0);
      budget_.running_.erase(ticket);
      budget_.changed_.notify_all();
    }

   private:
    static constexpr std::chrono::milliseconds kAskEvery{20};

    void grow(std::size_t bytes) REQUIRES(budget_.mutex_) {
      budget_.report_.bytes += bytes - bytes_;
      bytes_ = bytes;
    }
    void release_small() REQUIRES(budget_.mutex_) {
      budget_.report_.small_bytes -= std::exchange(small_bytes_, 0);
    }
    [[nodiscard]] bool may_proceed(std::size_t bytes) const REQUIRES(budget_.mutex_) {
      const bool is_earliest = *budget_.line_.begin() == ticket_ &&
                               (budget_.running_.empty() || *budget_.running_.begin() > ticket_);
      return is_earliest || budget_.fits(bytes - bytes_, budget_.report_.bytes);
    }
    void leave_line() REQUIRES(budget_.mutex_) {
      budget_.line_.erase(ticket_);
      budget_.changed_.notify_all();
    }
    // Waits for a moment at most.
    bool hold_soon(std::size_t bytes, bool is_first) {
      MutexLock lock(budget_.mutex_);
      if (ticket_ == 0) ticket_ = ++budget_.tickets_;
      budget_.line_.insert(ticket_);
      budget_.running_.erase(ticket_);
      if (!may_proceed(bytes)) {
        if (is_first) budget_.report_.waits++;
        budget_.changed_.wait_until(budget_.mutex_, std::chrono::steady_clock::now() + kAskEvery);
        if (!may_proceed(bytes)) return false;
      }
      grow(bytes);
      budget_.running_.insert(ticket_);
      leave_line();
      return true;
    }

    MemoryBudget& budget_;
    std::size_t bytes_ = 0;
    std::size_t request_bytes_ = 0;  // the part of them that try_hold() has added
    std::size_t small_bytes_ = 0;    // of a small body, in place of them
    std::uint64_t ticket_ = 0;       // its place in the line, until release(); 0: none yet
  };

  struct Report {
    std::size_t bytes = 0;        // of all shares, apart from small bodies
    std::uint64_t refusals = 0;   // by try_hold() and try_hold_body()
    std::uint64_t waits = 0;      // in wait_to_hold()
    std::size_t small_bytes = 0;  // of small bodies
  };
  [[nodiscard]] Report report() const EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    return report_;
  }

 private:
  [[nodiscard]] bool fits(std::size_t more, std::size_t taken) const {
    return more <= bytes_max_ && taken <= bytes_max_ - more;
  }
  // The bytes that a further request cannot have.
  [[nodiscard]] std::size_t taken_from_requests() const REQUIRES(mutex_) {
    return request_bytes_ + std::min(report_.bytes - request_bytes_, bytes_max_ - bytes_max_ / 8);
  }

  const std::size_t bytes_max_;
  mutable Mutex mutex_;
  CondVar changed_;  // a share was released, or has left the line
  Report report_ GUARDED_BY(mutex_);
  std::size_t request_bytes_ GUARDED_BY(mutex_) = 0;    // of all shares
  std::set<std::uint64_t> running_ GUARDED_BY(mutex_);  // tickets of the shares that do not wait
  std::uint64_t tickets_ GUARDED_BY(mutex_) = 0;        // given out so far
  std::set<std::uint64_t> line_ GUARDED_BY(mutex_);     // tickets of the shares that wait
};

}  // namespace rqlite
