#pragma once

#include <deque>
#include <functional>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "base/thread.h"

namespace rqlite {

// Runs posted work, which may block, in order and one at a time.
class Executor {
 public:
  virtual ~Executor() = default;
  virtual void post(std::function<void()> work) = 0;
};

// Runs the work before post() returns: for tests and simulations, which need a reproducible order,
// and for callers that need nothing to run concurrently.
class InlineExecutor final : public Executor {
 public:
  void post(std::function<void()> work) override { work(); }
};

// An Executor with its own thread. The destructor runs all posted work, then joins the thread.
class Worker final : public Executor {
 public:
  explicit Worker(std::string name);
  ~Worker() override;

  void post(std::function<void()> work) override EXCLUDES(mutex_);
  // Blocks until everything posted before has run.
  void finish() EXCLUDES(mutex_);

 private:
  void run() EXCLUDES(mutex_);
  // Blocks until there is work. Returns an empty function when the thread should stop.
  std::function<void()> next() EXCLUDES(mutex_);

  Mutex mutex_;
  CondVar changed_;  // work arrived, or stopping_ was set
  std::deque<std::function<void()>> waiting_ GUARDED_BY(mutex_);
  bool stopping_ GUARDED_BY(mutex_) = false;

  Thread thread_;
};

// Lets a thread do work itself for which it would otherwise wake another one. A wake-up takes
// longer than a short write.
//
// The thread creates an OwnWork around code that may offer work, and calls run() afterwards, when
// it holds no lock. So only a thread that may block accepts work. Others can still learn that they
// were offered some.
class OwnWork {
 public:
  // How long the thread can spare. kBrief: others wait for it, so the work may sync a file but must
  // run no SQL. kUnlimited: the thread has nothing to do but to wait for the outcome of the work.
  enum class Time { kBrief, kUnlimited };
  using Work = std::function<void(Time)>;

  explicit OwnWork(bool accepts) : accepts_(accepts), outer_(std::exchange(current(), this)) {}
  ~OwnWork() { run(); }
  OwnWork(const OwnWork&) = delete;
  OwnWork& operator=(const OwnWork&) = delete;

  // Returns whether the calling thread will do `work`. It accepts one piece at most.
  [[nodiscard]] static bool offer(Work work) {
    OwnWork* const own = current();
    if (own == nullptr || std::exchange(own->was_offered_, true) || !own->accepts_) return false;
    own->work_ = std::move(work);
    return true;
  }

  [[nodiscard]] bool was_offered() const { return was_offered_; }
  [[nodiscard]] bool has_work() const { return work_ != nullptr; }
  // Does the work, if there is any, and accepts no more.
  void run(Time time = Time::kBrief) {
    if (current() == this) current() = outer_;
    if (work_) std::exchange(work_, nullptr)(time);
  }

 private:
  static OwnWork*& current() {
    thread_local OwnWork* innermost = nullptr;
    return innermost;
  }

  const bool accepts_;
  OwnWork* const outer_;
  bool was_offered_ = false;
  Work work_;
};

}  // namespace rqlite
