#include "storage/replica/apply/apply_thread.h"

#include <chrono>
#include <optional>
#include <utility>

namespace rqlite::replica {
namespace {

// How long an inline commit waits for the followers. In a slower cluster, the two wake-ups of the
// usual path do not matter.
constexpr std::chrono::milliseconds kInlineWaitMax{2};

}  // namespace

ApplyThread::ApplyThread(Applier& applier, const Clock& clock, Applier::Listener& listener)
    : applier_(applier), clock_(clock), listener_(listener), thread_("apply", [this] { run(); }) {}

ApplyThread::~ApplyThread() { stop(); }

void ApplyThread::stop() {
  applier_.stop();
  notify();
  thread_.join();
  MutexLock lock(mutex_);
  while (inline_ != Inline::kNone) inline_changed_.wait(mutex_);
}

// Once this thread has had the lock, the other one already waits or will look for work again.
void ApplyThread::notify() {
  {
    MutexLock lock(mutex_);
  }
  changed_.notify_one();
}

void ApplyThread::apply(std::vector<raft::Committed> entries) {
  if (!applier_.apply(std::move(entries))) return;
  bool is_awaited = false;
  {
    MutexLock lock(mutex_);
    is_awaited = inline_ == Inline::kAwaitsCommit;
    if (is_awaited) inline_ = Inline::kApplies;
  }
  is_awaited ? inline_changed_.notify_all() : changed_.notify_one();
}

bool ApplyThread::accept_inline() {
  MutexLock lock(mutex_);
  if (inline_ != Inline::kNone) return false;
  inline_ = Inline::kAwaitsCommit;
  return true;
}

void ApplyThread::apply_inline() {
  {
    const TimePoint deadline = clock_.now() + kInlineWaitMax;
    MutexLock lock(mutex_);
    while (inline_ == Inline::kAwaitsCommit && clock_.now() < deadline) {
      clock_.wait_until(inline_changed_, mutex_, deadline);
    }
    inline_ = Inline::kApplies;
  }
  applier_.apply_inline();
  // All under the lock, because *this may be destroyed as soon as stop() gets it.
  MutexLock lock(mutex_);
  inline_ = Inline::kNone;
  inline_changed_.notify_all();
  if (applier_.has_work()) changed_.notify_one();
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
