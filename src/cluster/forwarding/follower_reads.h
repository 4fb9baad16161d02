#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/base/scheduler.h"
#include "storage/raft/types.h"

namespace rqlite::forwarding {

// Lets a follower serve linearizable reads. It asks the leader for the read index, which is the
// commit index once a majority has confirmed the leader, and waits until that entry is applied.
//
// One question is in flight at a time. Its answer may be older than the reads that arrive
// meanwhile, so these share the next question.
//
// Failure: nothing is retried, because the leader can still answer the reads. So that later reads
// do not wait in vain, is_available() is then false: for kPause if the leader gave no index, and
// otherwise until this node has applied the index.
//
// Thread-safe. Calls nothing with its lock held.
class FollowerReads {
 public:
  static constexpr Nanos kWaitMax = std::chrono::milliseconds(500);
  static constexpr Nanos kPause = std::chrono::seconds(1);

  using OnIndex = std::function<void(const Result<raft::Index>&)>;
  class Dependencies {
   public:
    virtual ~Dependencies() = default;
    // Whether another node leads, and this node's database is an intact copy that can keep up.
    [[nodiscard]] virtual bool is_healthy_follower() = 0;
    // Both call `then` once, on any thread, and fail some time after kWaitMax.
    virtual void ask_read_index(OnIndex then) = 0;
    virtual void when_applied(raft::Index index,
                              std::move_only_function<void(const Status&)> then) = 0;
    [[nodiscard]] virtual raft::Index applied_index() = 0;
  };

  // All must outlive *this.
  FollowerReads(Dependencies& dependencies, Scheduler& scheduler, const Clock& clock)
      : deps_(dependencies), scheduler_(scheduler), clock_(clock) {}

  // Whether catch_up() is likely to succeed.
  [[nodiscard]] bool is_available() EXCLUDES(mutex_);

  // Calls `then` once, within kWaitMax, on a thread that must neither block nor run SQL. True: this
  // node has applied all that was committed before this call, so a read at level none is
  // linearizable.
  using Then = std::move_only_function<void(bool is_current)>;
  void catch_up(Then then) EXCLUDES(mutex_);

 private:
  // The reads that share a question. Guarded by `mutex_`.
  struct Round {
    std::vector<Then> reads;  // empty once it has ended
    raft::Index index;        // 0 until the leader has answered
  };

  void ask_next() EXCLUDES(mutex_);
  void answered(const std::shared_ptr<Round>& round, const Result<raft::Index>& index)
      EXCLUDES(mutex_);
  // Only the first call for a round has an effect.
  void end(const std::shared_ptr<Round>& round, bool is_current) EXCLUDES(mutex_);

  Dependencies& deps_;
  Scheduler& scheduler_;
  const Clock& clock_;

  Mutex mutex_;
  std::shared_ptr<Round> next_ GUARDED_BY(mutex_);  // its question is not sent yet
  bool is_asking_ GUARDED_BY(mutex_) = false;
  TimePoint paused_until_ GUARDED_BY(mutex_);
  raft::Index missed_ GUARDED_BY(mutex_);  // the highest index that was not applied in time
};

}  // namespace rqlite::forwarding
