#pragma once

#include <deque>
#include <functional>
#include <memory>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/pause.h"

namespace rqlite::membership {

// The jobs of one thread, in order. Each is either run or refused, so none is lost. After close(),
// post() refuses jobs on the caller's stack.
//
// Thread-safe. May outlive the thread, so that a late callback can post without knowing whether the
// thread still runs.
class Jobs {
 public:
  // Stopping `pause` ends next().
  explicit Jobs(std::shared_ptr<Pause> pause) : pause_(std::move(pause)) {}

  void post(std::function<void()> run, std::function<void()> refuse) EXCLUDES(mutex_);
  // Blocks. Empty: there was no job until `deadline`, or the thread is to stop.
  std::function<void()> next(TimePoint deadline) EXCLUDES(mutex_);
  // From now on next() returns no job, and post() refuses all.
  void close() EXCLUDES(mutex_);
  // Refuses the jobs that are left. Call after close(), and after the last next().
  void refuse_all() EXCLUDES(mutex_);

 private:
  struct Job {
    std::function<void()> run;
    std::function<void()> refuse;
  };

  // Its lock may be held when mutex_ is taken, not the other way round.
  const std::shared_ptr<Pause> pause_;
  Mutex mutex_;
  bool closed_ GUARDED_BY(mutex_) = false;
  std::deque<Job> jobs_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::membership
