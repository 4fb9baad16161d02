#pragma once

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <ctime>
#include <mutex>

// For Clang's thread-safety analysis, whose findings are errors in our Clang builds. Other
// compilers ignore these.
#if defined(__clang__)
#define RQLITE_THREAD_ANNOTATION(x) __attribute__((x))
#else
#define RQLITE_THREAD_ANNOTATION(x)
#endif
#define CAPABILITY(x) RQLITE_THREAD_ANNOTATION(capability(x))
#define SCOPED_CAPABILITY RQLITE_THREAD_ANNOTATION(scoped_lockable)
#define GUARDED_BY(x) RQLITE_THREAD_ANNOTATION(guarded_by(x))
#define REQUIRES(...) RQLITE_THREAD_ANNOTATION(requires_capability(__VA_ARGS__))
#define ACQUIRE(...) RQLITE_THREAD_ANNOTATION(acquire_capability(__VA_ARGS__))
#define TRY_ACQUIRE(...) RQLITE_THREAD_ANNOTATION(try_acquire_capability(__VA_ARGS__))
#define RELEASE(...) RQLITE_THREAD_ANNOTATION(release_capability(__VA_ARGS__))
#define EXCLUDES(...) RQLITE_THREAD_ANNOTATION(locks_excluded(__VA_ARGS__))

namespace rqlite {

class CAPABILITY("mutex") Mutex {
 public:
  void lock() ACQUIRE() { mutex_.lock(); }
  // Returns false if another thread has it. The calling thread must not have it.
  [[nodiscard]] bool try_lock() TRY_ACQUIRE(true) { return mutex_.try_lock(); }
  void unlock() RELEASE() { mutex_.unlock(); }

 private:
  friend class CondVar;
  std::mutex mutex_;
};

class SCOPED_CAPABILITY MutexLock {
 public:
  explicit MutexLock(Mutex& mutex) ACQUIRE(mutex) : mutex_(mutex) { mutex_.lock(); }
  // After a successful try_lock().
  MutexLock(Mutex& mutex, std::adopt_lock_t /*locked*/) REQUIRES(mutex) : mutex_(mutex) {}
  ~MutexLock() RELEASE() { mutex_.unlock(); }
  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;

 private:
  Mutex& mutex_;
};

// Waits may wake up spuriously: call them in a loop over the condition.
class CondVar {
 public:
  void wait(Mutex& mutex) REQUIRES(mutex) {
    std::unique_lock<std::mutex> lock(mutex.mutex_, std::adopt_lock);
    condition_.wait(lock);
    lock.release();
  }

  // Not std::condition_variable::wait_until(): a C++ library that was built for an old glibc
  // converts the deadline to the time of day, so that setting the clock back would stop all timers.
  void wait_until(Mutex& mutex, std::chrono::steady_clock::time_point deadline) REQUIRES(mutex) {
    using std::chrono::nanoseconds;
    constexpr nanoseconds::rep kPerSecond = std::nano::den;
    const nanoseconds::rep nanos = std::max(deadline.time_since_epoch(), nanoseconds(0)).count();
    const timespec until{.tv_sec = nanos / kPerSecond, .tv_nsec = nanos % kPerSecond};
    pthread_cond_clockwait(condition_.native_handle(), mutex.mutex_.native_handle(),
                           CLOCK_MONOTONIC, &until);
  }

  void notify_one() noexcept { condition_.notify_one(); }
  void notify_all() noexcept { condition_.notify_all(); }

 private:
  std::condition_variable condition_;
};

}  // namespace rqlite
