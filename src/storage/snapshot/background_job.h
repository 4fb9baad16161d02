#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "common/base/mutex.h"
#include "common/base/status.h"
#include "common/base/worker.h"

namespace rqlite::snapshot {

// Runs one job at a time on another thread, and keeps its result for an owner that polls.
//
// The owner must call wait() before it destroys *this, or anything that the job uses.
class BackgroundJob {
 public:
  // `wake` is called on the job's thread once the result is there.
  explicit BackgroundJob(std::function<void()> wake) : wake_(std::move(wake)) {}

  // Precondition: the result of the last job was taken.
  void start(Executor& executor, std::function<Status()> work) EXCLUDES(mutex_);
  // nullopt: the job still runs, or there is none.
  std::optional<Status> take_result() EXCLUDES(mutex_);
  // Blocks until no job runs. The result stays.
  void wait() EXCLUDES(mutex_);

 private:
  const std::function<void()> wake_;

  Mutex mutex_;
  CondVar idle_;  // signals that running_ became 0
  // May exceed 1: a new job can start before the last one has quite ended.
  int running_ GUARDED_BY(mutex_) = 0;
  std::optional<Status> result_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::snapshot
