#include "replica/apply_thread.h"

#include <optional>
#include <utility>

namespace rqlite::replica {

ApplyThread::ApplyThread(Applier& applier, const Clock& clock, Applier::Listener& listener)
    : applier_(applier), clock_(clock), listener_(listener), thread_("apply", [this] { run(); }) {}

ApplyThread::~ApplyThread() { stop(); }

void ApplyThread::stop() {
  applier_.stop();
  notify();
  thread_.join();
}

// Once this thread has had the lock, the other one already waits or will look for work again.
void ApplyThread::notify() {
  {
    MutexLock lock(mutex_);
  }
  changed_.notify_one();
}

void ApplyThread::apply(std::vector<raft::Committed> entries) {
  if (applier_.apply(std::move(entries))) notify();
}

bool ApplyThread::apply_early(raft::Committed& entry, const raft::Sync& sync) {
  const bool took_it = applier_.apply_early(entry, sync);
  if (applier_.has_work()) notify();
  return took_it;
}

Status ApplyThread::restore(const raft::Snapshot& snapshot) {
  RETURN_IF_ERROR(applier_.begin_install(snapshot));
  notify();
  MutexLock lock(mutex_);
  std::optional<Status> installed = applier_.installed();
  for (; !installed; installed = applier_.installed()) worked_.wait(mutex_);
  return *installed;
}

void ApplyThread::wake() {
  applier_.expect_work();
  notify();
}

void ApplyThread::run_between(Applier::Job job) {
  applier_.run_between(std::move(job));
  notify();
}

void ApplyThread::run() {
  do {
    wait();
  } while (applier_.work());
  MutexLock lock(mutex_);
  worked_.notify_one();
}

void ApplyThread::wait() {
  const TimePoint due = applier_.due();
  MutexLock lock(mutex_);
  worked_.notify_one();
  while (!applier_.has_work() && clock_.now() < due) changed_.wait_until(mutex_, due);
}

}  // namespace rqlite::replica
