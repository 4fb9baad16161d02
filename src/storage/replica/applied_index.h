#pragma once

#include <map>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/status.h"
#include "common/base/unique_function.h"
#include "storage/raft/types.h"

namespace rqlite::replica {

// Tracks the last applied log index and notifies callers that wait for one. Thread-safe.
//
// A callback runs exactly once, without a lock held, on the thread that calls when(), advance(),
// expire() or close(). It gets ok, or kDeadline if its deadline passed first.
class AppliedIndex {
 public:
  using Callback = UniqueFunction<void(const Status&)>;

  // Calls `done` once everything up to `index` is applied, immediately if it already is.
  void when(raft::Index index, TimePoint deadline, Callback done) EXCLUDES(mutex_);

  void advance(raft::Index index) EXCLUDES(mutex_);
  // Fails the waiters whose deadline is `now` or earlier.
  void expire(TimePoint now) EXCLUDES(mutex_);
  // Fails all current and future waiters with `why`.
  void close(const Status& why) EXCLUDES(mutex_);

  [[nodiscard]] raft::Index value() EXCLUDES(mutex_);
  [[nodiscard]] bool anybody_waits() EXCLUDES(mutex_);

 private:
  struct Waiter {
    TimePoint deadline;
    Callback done;
  };

  Mutex mutex_;
  raft::Index value_ GUARDED_BY(mutex_);
  Status closed_ GUARDED_BY(mutex_);
  std::multimap<raft::Index, Waiter> waiters_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::replica
