#pragma once

#include <chrono>
#include <functional>
#include <utility>

#include "common/base/clock.h"
#include "services/watch/service.h"
#include "storage/raft/types.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::watch {

// The real store, as live queries see it.
class StoreReplica final : public Service::Replica {
 public:
  // Long enough for an election.
  static constexpr Nanos kFreshness = std::chrono::seconds(10);

  // All must outlive the calls.
  StoreReplica(replica::Database& database, replica::ClusterMember& member, const Clock& clock)
      : database_(database), member_(member), clock_(clock) {}

  raft::Index applied_index() override { return database_.applied_index(); }

  // Streams go on while a stopping node drains its queue.
  void when_applied(raft::Index index, std::function<void(bool)> then) override {
    database_.when_applied(index, Nanos::max(),
                           [then = std::move(then)](const Status& status) { then(status.ok()); });
  }

  bool is_fresh() override {
    // A leader that has just stepped down has not heard from another one for long.
    if (member_.is_leader()) fresh_until_ = clock_.now() + kFreshness;
    return !member_.is_damaged() && (clock_.now() < fresh_until_ || database_.is_fresh(kFreshness));
  }

 private:
  replica::Database& database_;
  replica::ClusterMember& member_;
  const Clock& clock_;
  TimePoint fresh_until_;
};

}  // namespace rqlite::watch
