#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <vector>

#include "cluster/forwarding/client_request.h"
#include "cluster/forwarding/counters.h"
#include "cluster/forwarding/permit_queue.h"
#include "cluster/forwarding/retry_policy.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/scheduler.h"
#include "storage/command/command.h"
#include "storage/dedup/forwarded_writes.h"
#include "storage/replica/members/cluster_view.h"

namespace rqlite::forwarding {

// Has the leader answer client requests, as RetryPolicy decides. If this node becomes the leader,
// it answers them itself. A write is applied only once, however often it is sent, because the state
// machine knows its origin.
//
// The number of requests in flight is bounded, because the leader serves other nodes too; the rest
// wait for a permit. A request keeps its permit until it is answered, so those in flight come first
// at the next leader. Reads do not delay writes, and operators' requests need no permit.
//
// Thread-safe. Requests are called on the HTTP client's thread or on one of the store's.
class LeaderProxy {
 public:
  using Leader = replica::Leader;

  class Dependencies {
   public:
    virtual ~Dependencies() = default;
    // Called with the proxy's lock held. When its result changes, call leader_changed().
    [[nodiscard]] virtual std::optional<Leader> leader() = 0;
  };

  struct Options {
    RetryPolicy::Options retry;
    // Bounds the writes in flight, and likewise the reads and the large responses to slow clients.
    std::size_t at_once = 256;
  };

  // All must outlive it.
  LeaderProxy(Dependencies& dependencies, Scheduler& scheduler, dedup::OriginNumbers& numbers,
              Counters& counters, const Clock& clock, const Options& options);

  // `kind` is only counted. `cancel` ends the request, by closing its connection to the leader.
  void forward(RequestKind kind, const RetryPolicy::Terms& terms,
               std::unique_ptr<ClientRequest> request, const std::stop_token& cancel = {})
      EXCLUDES(mutex_);

  // Whether there is a leader, or was one recently, so that waiting for the next makes sense.
  // Otherwise the caller should report an error at once.
  [[nodiscard]] bool expects_leader() EXCLUDES(mutex_);

  // Calls `then` once, on this stack or later: with true when there is a leader, with false when
  // none is expected any more.
  void await_leader(std::function<void(bool)> then) EXCLUDES(mutex_);

  // The leader may have changed. Gives up calls to the old one.
  void leader_changed() EXCLUDES(mutex_);

  // This node stops. After `patience`, fails all requests in flight while their clients can still
  // be told.
  void end_after(Nanos patience) EXCLUDES(mutex_);

 private:
  class InFlight;
  enum Lane : std::uint8_t { kWrites, kReads };

  [[nodiscard]] Permit new_permit(Lane lane);
  void release_permit(Lane lane) EXCLUDES(mutex_);
  // Makes sure that waiters whose time is up are noticed. False: the node stops.
  [[nodiscard]] bool watch_waiters() REQUIRES(mutex_);
  void fail_late_waiters() EXCLUDES(mutex_);
  [[nodiscard]] std::vector<std::shared_ptr<InFlight>> take_waiters() REQUIRES(mutex_);

  [[nodiscard]] std::vector<std::shared_ptr<InFlight>> in_flight() EXCLUDES(mutex_);
  // Notes the leader, as just seen, and returns how much longer one is expected if there is none.
  Nanos note_leader(const std::optional<Leader>& leader, TimePoint now) REQUIRES(mutex_);

  Dependencies& deps_;
  Scheduler& scheduler_;
  dedup::OriginNumbers& numbers_;
  Counters& counters_;
  const Clock& clock_;
  const Options options_;

  // The only lock: decisions are made under it, and carried out after its release.
  Mutex mutex_;
  std::map<std::uint64_t, InFlight*> in_flight_ GUARDED_BY(mutex_);  // by id, in order of arrival
  std::array<PermitQueue<std::shared_ptr<InFlight>>, 2> lanes_ GUARDED_BY(mutex_);
  bool is_watched_ GUARDED_BY(mutex_) = false;
  bool has_ended_ GUARDED_BY(mutex_) = false;

  using Awaiting = std::map<std::uint64_t, std::function<void(bool)>>;  // by id
  Awaiting awaiting_ GUARDED_BY(mutex_);                                // a leader, in order
  std::uint64_t next_id_ GUARDED_BY(mutex_) = 0;
  std::optional<TimePoint> lost_at_ GUARDED_BY(mutex_);  // set while there is no leader
};

}  // namespace rqlite::forwarding
