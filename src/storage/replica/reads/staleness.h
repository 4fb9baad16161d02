#pragma once

#include <cstddef>
#include <deque>
#include <optional>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "storage/raft/types.h"

namespace rqlite::replica {

// Tells how old a follower's data is: for how long the follower has known of committed entries that
// it has not applied yet. Uses this node's steady clock only, because the clocks of two machines
// may differ.
//
// What arrives after a silence of the leader may have been committed long before. So whatever the
// follower learns in the first moments after a silence counts as known since the silence began.
//
// Bound: it remembers `kMomentsMax` moments. A follower that is so far behind may count as older
// than it is until it has caught up. Thread-safe.
class Staleness {
 public:
  static constexpr std::size_t kMomentsMax = 4096;

  // The leader said at `now` that all entries up to `commit` are committed. `applied` is the last
  // entry applied here.
  void heard(raft::Index commit, raft::Index applied, TimePoint now) EXCLUDES(mutex_);

  // Whether the data as of `applied` may lack an entry that was committed more than `age` ago.
  [[nodiscard]] bool exceeds(Nanos age, raft::Index applied, TimePoint now) EXCLUDES(mutex_);

  // A heartbeat said at `now` that the log of this node reaches `stored`, of the entries up to
  // `commit`.
  void heard_of_log(raft::Index stored, raft::Index commit, TimePoint now) EXCLUDES(mutex_);
  // Whether the log lacks committed entries, and has not grown for seconds: it has no room for the
  // next entry, or this node waits for a snapshot.
  [[nodiscard]] bool is_log_stalled(TimePoint now) EXCLUDES(mutex_);

 private:
  // Entries up to `index`, but not up to the previous one's, were known to be committed at `since`.
  struct Known {
    raft::Index index;
    TimePoint since;
  };

  static constexpr TimePoint kLongAgo{-Nanos::max() / 2};

  Mutex mutex_;
  std::deque<Known> unapplied_ GUARDED_BY(mutex_);
  TimePoint heard_at_ GUARDED_BY(mutex_) = kLongAgo;
  // The last silence.
  TimePoint silent_since_ GUARDED_BY(mutex_) = kLongAgo;
  TimePoint silent_until_ GUARDED_BY(mutex_) = kLongAgo;
  // The end of the log, and since when entries after it are missing; nullopt: none is.
  raft::Index stored_ GUARDED_BY(mutex_);
  std::optional<TimePoint> missing_since_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::replica
