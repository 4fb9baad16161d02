#pragma once

#include <map>
#include <optional>
#include <string_view>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "storage/raft/types.h"

namespace rqlite::port {

// Finds members whose clocks differ from this node's. Clients see the leader's clock in
// CURRENT_TIMESTAMP, so rows jump in time when another member leads.
//
// Thread-safe.
class ClockCheck {
 public:
  // Whether it is time to ask the members.
  bool is_due(TimePoint now);

  // A member said that its time was `theirs`, between two moments of this node's clock. Returns by
  // how much it is ahead, if that is news: zero means that the clocks agree again.
  std::optional<std::chrono::seconds> heard(raft::RaftId member, WallTime theirs, WallTime asked,
                                            WallTime answered) EXCLUDES(mutex_);

 private:
  TimePoint next_{};  // used by is_due() only

  Mutex mutex_;
  std::map<raft::RaftId, std::chrono::seconds> told_ GUARDED_BY(mutex_);  // those that differ
};

}  // namespace rqlite::port
