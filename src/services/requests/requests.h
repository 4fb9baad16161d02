#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "cluster/forwarding/forwarder.h"
#include "cluster/peer/routes.h"
#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"
#include "storage/command/result.h"
#include "storage/execution/query.h"
#include "storage/raft/types.h"

namespace rqlite::replica {
class Database;
}  // namespace rqlite::replica

namespace rqlite::requests {

// Runs clients' requests on the leader, for every protocol. The protocol encodes the statements
// (statements.h), and formats the results.
//
// Thread-safe.
class Requests {
 public:
  struct Terms {
    execution::Level level = execution::Level::kWeak;  // of a request that only reads
    Nanos timeout{std::chrono::seconds(30)};           // of the response, and of a read
    bool reads_only = false;                           // a statement that writes fails
    // If set, a read on this node calls it now and then, on any thread, and ends after false.
    std::function<bool()> is_wanted = nullptr;
    // Runs work on the client's thread. Without it, a follower forwards linearizable reads.
    std::function<void(std::move_only_function<void()>)> post = nullptr;
    std::stop_token client_gone = {};  // ends a read, here or on the leader
  };
  struct Response {
    raft::Index index;  // of the log entry; 0: there was none
    command::RequestResult result;
  };
  // kUnknown: the request may have been executed. Any other error: it was not.
  using Then = std::function<void(Result<Response>)>;

  // All must outlive it.
  Requests(replica::Database& database, replica::ClusterMember& self,
           forwarding::Forwarder& forwarder, const Clock& clock);

  // Runs one request: as a query if all its statements only read, otherwise as a write. The result
  // may have 64 MiB. Calls `then` once, on any thread; it must not block. A replayed request is
  // sent again until its outcome is known, even if this node loses its leadership meanwhile.
  void run(Bytes request, const Terms& terms, Then then);

  // The same for this node's own work, which fails unless the node leads. The request may name its
  // user. Its statements together may run for `db_timeout`.
  void run_as_leader(Bytes request, Nanos db_timeout, Then then);

  // Calls its argument, on any thread, once a write may begin. The write keeps what that is given
  // until it has ended.
  using Lock = std::function<void(std::move_only_function<void(std::shared_ptr<const void>)>)>;
  // Makes the writes of run() take `lock` on the leader, except for replayed ones. Call it before
  // any other method.
  void set_write_lock(Lock lock) { write_lock_ = std::move(lock); }

  // Lets other nodes' run() reach this one.
  void add_routes(peer::Routes& routes);

 private:
  struct Call {
    Bytes request;
    Terms terms;
    Nanos db_timeout{0};  // is not forwarded
  };

  static net::Call encode_call(const Call& call);
  void answer(net::Request request, const std::shared_ptr<net::Reply>& reply);
  // Runs a linearizable request here if it only reads and this node catches up, else at the leader.
  void run_on_follower(Call call, const forwarding::Forwarder::Terms& way, Then then);
  // `elsewhere`: as for requests::run_here().
  void run_here(Call call, const std::optional<command::Origin>& origin, Then then,
                std::function<void()> elsewhere = nullptr);

  replica::Database& database_;
  replica::ClusterMember& self_;
  forwarding::Forwarder& forwarder_;
  const forwarding::LeaderRoute<Call, Response> route_;
  const Clock& clock_;
  Lock write_lock_;
};

// Collects the results of a query. `is_wanted`: as in Terms.
std::unique_ptr<execution::QuerySink> whole_result(Requests::Then then,
                                                   std::function<bool()> is_wanted = nullptr);

// Ok if the cluster has `level` or a higher one; otherwise kUnavailable, with the remedy, or
// kNoLeader.
Status has_level(replica::ClusterMember& self, std::uint32_t level);
// The same for the level that a request with these flags needs.
Status has_level_for(replica::ClusterMember& self, command::RequestFlags flags);

}  // namespace rqlite::requests
