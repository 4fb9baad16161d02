#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/thread.h"
#include "services/watch/groups.h"
#include "services/watch/subscription.h"
#include "storage/raft/types.h"

namespace rqlite::watch {

// Serves the live queries of this node: gives Groups a thread, and wakes it after writes.
//
// Threads: any. The thread `watch` starts with the first stream. The apply thread only wakes it,
// and only while a group waits for a write.
class Service {
 public:
  // This node's copy of the database. Called on the thread `watch`.
  class Replica {
   public:
    virtual ~Replica() = default;
    [[nodiscard]] virtual raft::Index applied_index() = 0;
    // Calls `then` once, on any thread. False: it has given up waiting.
    virtual void when_applied(raft::Index index, std::function<void(bool)> then) = 0;
    // Called once a second. False ends the streams that need fresh data.
    [[nodiscard]] virtual bool is_fresh() = 0;
  };
  static constexpr Nanos kSweepInterval = std::chrono::seconds(1);

  // `replica` and `clock` must stay until stop(). *this must outlive the callbacks that it has
  // given to `replica` and to queries.
  Service(Replica& replica, const Groups::Limits& limits, const Clock& clock)
      : replica_(replica), clock_(clock), groups_(limits, clock) {}
  ~Service() { stop(); }
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  // The stream's first result includes all that this node has applied by now.
  void add(Subscription subscription) EXCLUDES(mutex_);
  // Ends all streams, also later ones, and joins the thread. Only the owner's thread may call it.
  void stop() EXCLUDES(mutex_);

  [[nodiscard]] Groups::Report report() const EXCLUDES(mutex_);

 private:
  // What other threads have left for the thread `watch`.
  struct Inbox {
    std::vector<Subscription> added;
    std::optional<Outcome> outcome;
    bool has_write = false;
    bool stops = false;
  };

  void run() EXCLUDES(mutex_);
  // Blocks until the inbox has something, or until `deadline`.
  Inbox take_inbox(TimePoint deadline) EXCLUDES(mutex_);
  void start(const Query& query) EXCLUDES(mutex_);
  void await_write_after(raft::Index applied) EXCLUDES(mutex_);

  Replica& replica_;
  const Clock& clock_;
  Groups groups_;  // touched only by run()

  mutable Mutex mutex_;
  CondVar changed_;  // the inbox has something
  Inbox inbox_ GUARDED_BY(mutex_);
  Groups::Report report_ GUARDED_BY(mutex_);
  bool has_started_ GUARDED_BY(mutex_) = false;
  bool is_stopped_ GUARDED_BY(mutex_) = false;
  bool awaits_write_ GUARDED_BY(mutex_) = false;

  Thread thread_;
};

}  // namespace rqlite::watch
