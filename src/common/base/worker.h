#pragma once

#include <deque>
#include <functional>
#include <string>

#include "common/base/mutex.h"
#include "common/base/thread.h"

namespace rqlite {

// Runs posted work, which may block, in order and one at a time.
class Executor {
 public:
  virtual ~Executor() = default;
  virtual void post(std::move_only_function<void()> work) = 0;
};

// Runs the work before post() returns: for tests and simulations, which need a reproducible order,
// and for callers that need nothing to run concurrently.
class InlineExecutor final : public Executor {
 public:
  void post(std::move_only_function<void()> work) override { work(); }
};

// An Executor with its own thread. The destructor runs all posted work, then joins the thread. The
// thread starts with the first work, because a ulimit counts its whole stack.
class Worker final : public Executor {
 public:
  explicit Worker(std::string name);
  ~Worker() override;

  void post(std::move_only_function<void()> work) override EXCLUDES(mutex_);
  // Blocks until everything posted before has run.
  void finish() EXCLUDES(mutex_);

 private:
  void run() EXCLUDES(mutex_);
  // Blocks until there is work. Returns an empty function when the thread should stop.
  std::move_only_function<void()> next() EXCLUDES(mutex_);

  const std::string name_;
  Mutex mutex_;
  CondVar changed_;  // work arrived, or stopping_ was set
  std::deque<std::move_only_function<void()>> waiting_ GUARDED_BY(mutex_);
  bool has_started_ GUARDED_BY(mutex_) = false;
  bool stopping_ GUARDED_BY(mutex_) = false;

  Thread thread_;
};

}  // namespace rqlite
