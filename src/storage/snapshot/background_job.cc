#include "storage/snapshot/background_job.h"

#include <utility>

namespace rqlite::snapshot {

void BackgroundJob::start(Executor& executor, std::function<Status()> work) {
  {
    MutexLock lock(mutex_);
    running_++;
  }
  executor.post([this, work = std::move(work)] {
    Status status = work();
    {
      MutexLock lock(mutex_);
      result_ = std::move(status);
    }
    wake_();
    // Must come last: once wait() sees this, *this may be gone.
    MutexLock lock(mutex_);
    if (--running_ == 0) idle_.notify_all();
  });
}

std::optional<Status> BackgroundJob::take_result() {
  MutexLock lock(mutex_);
  return std::exchange(result_, std::nullopt);
}

void BackgroundJob::wait() {
  MutexLock lock(mutex_);
  while (running_ > 0) idle_.wait(mutex_);
}

}  // namespace rqlite::snapshot
