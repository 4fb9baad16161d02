#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cluster/peer/peer_protocol.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/net/client.h"
#include "storage/replica/members/cluster_view.h"
#include "storage/replica/write.h"

namespace rqlite::forwarding {

// Writes the batches of this node's queue to the log if this node leads, else sends them to the
// leader. A batch carries the identity of its stream, so one with an unknown outcome can be sent
// again, also to the next leader. Calls to an old leader are given up. A node that was removed, or
// may have been, asks the members one after another until it finds the leader.
//
// Thread-safe.
class LeaderBatchSink final : public replica::BatchSink {
 public:
  // The part of this node's store that it needs.
  class Log : public replica::BatchSink {
   public:
    [[nodiscard]] virtual std::optional<replica::Leader> leader() = 0;
    // As in ClusterView.
    [[nodiscard]] virtual std::optional<replica::Leader> heir() = 0;
    virtual void pass_over(raft::RaftId heir) = 0;
    // What this node shows to other members.
    [[nodiscard]] virtual std::string pass() = 0;
  };

  // Both must outlive it. Close the client before this is destroyed.
  LeaderBatchSink(Log& log, net::Client& client) : log_(log), client_(client) {}

  raft::RaftId raft_id() override { return log_.raft_id(); }
  // This node applies the same entries as the leader.
  replica::WriterLoad writer_load(TimePoint now) override { return log_.writer_load(now); }
  void write(Bytes batch, const command::StreamPlace& place,
             std::unique_ptr<replica::WriteCallback> callback) override EXCLUDES(mutex_);
  void confirm(raft::Index index, std::unique_ptr<replica::WriteCallback> callback) override
      EXCLUDES(mutex_);
  // The leader may have changed.
  void leader_changed() EXCLUDES(mutex_);
  // A batch is applied on this node too, whichever node wrote it to the log.
  void listen(replica::BatchListener* listener) override { log_.listen(listener); }

 private:
  // Asks the leader, which is another node; without one, the heir that has said that it leads.
  void ask_leader(const std::optional<replica::Leader>& leader, net::Call call,
                  std::unique_ptr<replica::WriteCallback> callback) EXCLUDES(mutex_);
  // `call` has no address yet.
  using Answered = std::move_only_function<void(Result<peer::BatchResults>)>;
  void ask(const replica::Leader& leader, net::Call call, Answered answered) EXCLUDES(mutex_);

  // Whether the heir has said that it leads. If not, asks it, and another one next time. The batch
  // stays in its queue meanwhile.
  bool has_come_forward(const replica::Leader& heir) EXCLUDES(mutex_);

  // A call to another node.
  struct Sent {
    raft::RaftId to;
    net::CallHandle call;
  };

  Log& log_;
  net::Client& client_;

  Mutex mutex_;
  std::uint64_t next_id_ GUARDED_BY(mutex_) = 0;
  std::map<std::uint64_t, Sent> sent_ GUARDED_BY(mutex_);  // by id; in flight
  bool inquires_ GUARDED_BY(mutex_) = false;
  std::optional<raft::RaftId> came_forward_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::forwarding
