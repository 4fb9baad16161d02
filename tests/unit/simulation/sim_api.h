#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>

#include "cluster/forwarding/follower_reads.h"
#include "cluster/forwarding/leader_proxy.h"
#include "common/base/file_system.h"
#include "services/queue/write_queue.h"
#include "services/requests/requests.h"
#include "simulation/sim_calls.h"
#include "simulation/sim_world.h"
#include "storage/dedup/forwarded_writes.h"
#include "storage/replica/write.h"

namespace rqlite::simulation {

class SimNode;

// What a simulated member does for its clients: the real proxy to the leader, the real reads on a
// follower and the real write queue.
//
// Promise: while no fault is active, the queue stays within its capacity.
class SimApi final : private forwarding::LeaderProxy::Dependencies,
                     private forwarding::FollowerReads::Dependencies,
                     private replica::BatchSink,
                     public Scheduler {
 public:
  // Both must outlive it.
  SimApi(SimNode& node, SimWorld& world, queue::SequenceNumbers numbers,
         std::unique_ptr<queue::Spooler> spooler);
  // Ends the queue. Precondition: the member has ended, but its database is still there.
  void close();

  // Inserts a row through the leader. `done` gets what the client is told: ok, kUnknown if the
  // write may be stored, or why it is not.
  using Done = std::function<void(const Status&)>;
  void write(Bytes request, Done done);
  // The same for any request, with its result.
  static constexpr std::uint64_t kTimeoutMs = 800;
  void forward(Bytes request, requests::Requests::Then then, std::uint64_t timeout_ms = kTimeoutMs);
  [[nodiscard]] queue::WriteQueue& queue() { return *queue_; }
  [[nodiscard]] forwarding::FollowerReads& follower_reads() { return follower_reads_; }

  void leader_changed() { proxy_.leader_changed(); }
  // Does what is due.
  void work();

 private:
  class Write;

  void check_backlog();

  std::optional<replica::Leader> leader() override;
  bool later(Nanos delay, std::function<void()> work) override;

  bool is_healthy_follower() override;
  void ask_read_index(forwarding::FollowerReads::OnIndex then) override;
  void when_applied(raft::Index index, std::move_only_function<void(const Status&)> then) override;
  raft::Index applied_index() override;

  raft::RaftId raft_id() override;
  replica::WriterLoad writer_load(TimePoint now) override;
  void write(Bytes batch, const command::StreamPlace& place,
             std::unique_ptr<replica::WriteCallback> callback) override;
  void confirm(raft::Index index, std::unique_ptr<replica::WriteCallback> callback) override;
  void listen(replica::BatchListener* listener) override;
  // A deferral makes the batches behind it fail. That is no outage, and happens to each only once.
  class Batch;
  // Runs `work` on the leader, which may be this member.
  void on_leader(SimCalls::Work work, std::unique_ptr<replica::WriteCallback> callback);

  SimNode& node_;
  SimWorld& world_;
  const std::uint64_t epoch_;  // of the queue in this life
  dedup::OriginNumbers origins_;
  forwarding::Counters counters_;
  forwarding::LeaderProxy proxy_;
  forwarding::FollowerReads follower_reads_{*this, *this, world_.clock};
  std::set<std::uint64_t> early_batches_;      // by their first number
  std::optional<std::uint64_t> delivered_to_;  // as check_backlog() last saw it
  std::uint64_t delivered_ms_ = 0;             // when that changed
  const queue::WriteQueue::Limits limits_;
  std::unique_ptr<queue::WriteQueue> queue_;
};

}  // namespace rqlite::simulation
