#pragma once

#include <atomic>
#include <chrono>
#include <vector>

#include "common/base/mutex.h"
#include "common/base/thread.h"
#include "storage/sqlite/alarm.h"

namespace rqlite::sqlite {

// The alarm of all connections of the process. Its thread checks them every kTick while any
// connection has a limit, and sleeps otherwise.
class AlarmThread final : public Alarm {
 public:
  static constexpr std::chrono::milliseconds kTick{10};

  static AlarmThread& instance();

  void add(Bell& bell) override EXCLUDES(mutex_);
  void remove(Bell& bell) override EXCLUDES(mutex_);
  void wake() override EXCLUDES(mutex_);
  void end_limit(Bell& bell) override EXCLUDES(mutex_);
  void allow(Bell& bell) override EXCLUDES(mutex_);

 private:
  AlarmThread();
  ~AlarmThread() override;

  void run() EXCLUDES(mutex_);
  // Interrupts the statements that are due. Returns whether any bell is set.
  bool ring() REQUIRES(mutex_);

  std::atomic<bool> sleeps_{false};
  Mutex mutex_;
  CondVar changed_;
  std::vector<Bell*> bells_ GUARDED_BY(mutex_);
  bool stopping_ GUARDED_BY(mutex_) = false;
  Thread thread_;
};

}  // namespace rqlite::sqlite
