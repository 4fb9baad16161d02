#include "storage/sqlite/alarm_thread.h"

#include <sqlite3.h>

namespace rqlite::sqlite {
namespace {

// After this many ticks without a bell set, the thread sleeps. The next connection that sets a bell
// then wakes it, with a system call.
constexpr int kQuietTicks = 100;

}  // namespace

AlarmThread& AlarmThread::instance() {
  static AlarmThread alarm;
  return alarm;
}

AlarmThread::AlarmThread() : thread_("sql-alarm", [this] { run(); }) {}

AlarmThread::~AlarmThread() {
  {
    MutexLock lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void AlarmThread::add(Bell& bell) {
  MutexLock lock(mutex_);
  bells_.push_back(&bell);
}

void AlarmThread::remove(Bell& bell) {
  MutexLock lock(mutex_);
  std::erase(bells_, &bell);
}

void AlarmThread::wake() {
  if (!sleeps_) return;
  // Once this thread has had the lock, the other one already waits or will check the bells again.
  {
    MutexLock lock(mutex_);
  }
  changed_.notify_one();
}

// ring() interrupts only with the lock.
void AlarmThread::end_limit(Bell& bell) {
  if (bell.at == kNever) return;
  MutexLock lock(mutex_);
  bell.at = kNever;
}

void AlarmThread::allow(Bell& bell) {
  if (bell.ended == nullptr) return;
  MutexLock lock(mutex_);
  bell.ended = nullptr;
}

bool AlarmThread::ring() {
  const TimePoint::rep now = std::chrono::steady_clock::now().time_since_epoch().count();
  bool any = false;
  for (Bell* bell : bells_) {
    const TimePoint::rep at = bell->at;
    const bool ended = bell->ended != nullptr;
    any = any || at != kNever || ended;
    // Repeated on each tick, because an interrupt between two statements has no effect.
    if (at <= now || ended) sqlite3_interrupt(bell->database);
  }
  return any;
}

void AlarmThread::run() {
  MutexLock lock(mutex_);
  int quiet = 0;
  while (!stopping_) {
    quiet = ring() ? 0 : quiet + 1;
    if (quiet < kQuietTicks) {
      changed_.wait_until(mutex_, std::chrono::steady_clock::now() + kTick);
      continue;
    }
    // Set sleeps_, then check again: a bell set meanwhile is seen here, or wake() sees sleeps_.
    sleeps_ = true;
    if (!ring()) changed_.wait(mutex_);
    sleeps_ = false;
    quiet = 0;
  }
}

}  // namespace rqlite::sqlite
