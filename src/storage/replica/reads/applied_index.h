#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/status.h"
#include "storage/raft/types.h"

namespace rqlite::replica {

// Tracks the last applied log index and notifies callers that wait for one. Thread-safe.
//
// A callback runs exactly once, without a lock held, on the thread that calls one of these
// methods. It gets ok, or kDeadline if its deadline passed first.
class AppliedIndex {
 public:
  using Callback = std::move_only_function<void(const Status&)>;

  // Calls `done` once everything up to `index` is applied, immediately if it already is.
  void when(raft::Index index, TimePoint deadline, Callback done) EXCLUDES(mutex_);
  // The same for a caller that only waits: it also fails once begin_stop() is called.
  void when_or_stopping(raft::Index index, TimePoint deadline, Callback done) EXCLUDES(mutex_);

  // The same for a read that needs all that had taken effect when `index` was the last committed
  // entry. An open entry there had not, so the read does not wait for it.
  void when_readable(raft::Index index, TimePoint deadline, Callback done) EXCLUDES(mutex_);
  void when_readable_or_stopping(raft::Index index, TimePoint deadline, Callback done)
      EXCLUDES(mutex_);

  // The entry after the applied ones is open.
  void note_open(raft::Index index) EXCLUDES(mutex_);
  // The entries up to `index` have run, and wait only for a late commit.
  void note_executed(raft::Index index) EXCLUDES(mutex_);
  void advance(raft::Index index) EXCLUDES(mutex_);
  // Fails the waiters whose deadline is `now` or earlier.
  void expire(TimePoint now) EXCLUDES(mutex_);
  void begin_stop() EXCLUDES(mutex_);
  // Fails all current and future waiters with `why`.
  void close(const Status& why) EXCLUDES(mutex_);

  [[nodiscard]] raft::Index value() EXCLUDES(mutex_);
  // The highest index for which when_readable() does not wait.
  [[nodiscard]] raft::Index readable() EXCLUDES(mutex_);
  // The highest index that is applied, or is only waiting for a late commit.
  [[nodiscard]] raft::Index executed() EXCLUDES(mutex_);
  // Whether a caller with a deadline waits for an index up to `index`.
  [[nodiscard]] bool anybody_waits(raft::Index index = raft::Index(UINT64_MAX)) EXCLUDES(mutex_);

 private:
  struct Waiter {
    TimePoint deadline;
    Callback done;
    bool ends_at_stop = false;
    bool is_read = false;
  };

  void add(raft::Index index, Waiter waiter) EXCLUDES(mutex_);
  // Removes the waiters for which `ends` holds.
  std::vector<std::pair<raft::Index, Callback>> take(
      const std::function<bool(raft::Index, const Waiter&)>& ends) EXCLUDES(mutex_);

  Mutex mutex_;
  raft::Index value_ GUARDED_BY(mutex_);
  raft::Index open_ GUARDED_BY(mutex_);  // the last one
  raft::Index executed_ GUARDED_BY(mutex_);
  Status closed_ GUARDED_BY(mutex_);
  bool is_stopping_ GUARDED_BY(mutex_) = false;
  std::multimap<raft::Index, Waiter> waiters_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::replica
