#include "common/base/worker.h"

#include <functional>
#include <utility>

#include "common/base/pause.h"

namespace rqlite {

Worker::Worker(std::string name) : name_(std::move(name)) {}

Worker::~Worker() {
  {
    MutexLock lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void Worker::post(std::move_only_function<void()> work) {
  {
    MutexLock lock(mutex_);
    waiting_.push_back(std::move(work));
    if (!std::exchange(has_started_, true)) thread_ = Thread(name_, [this] { run(); });
  }
  changed_.notify_one();
}

void Worker::finish() {
  {
    MutexLock lock(mutex_);
    if (!has_started_) return;
  }
  const Awaited<> finished;
  post([done = finished.taker()] { done({}); });
  finished.get();
}

void Worker::run() {
  while (std::move_only_function<void()> work = next()) work();
}

std::move_only_function<void()> Worker::next() {
  MutexLock lock(mutex_);
  while (waiting_.empty() && !stopping_) changed_.wait(mutex_);
  if (waiting_.empty()) return {};
  std::move_only_function<void()> work = std::move(waiting_.front());
  waiting_.pop_front();
  return work;
}

}  // namespace rqlite
