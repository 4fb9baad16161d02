#pragma once

#include <functional>
#include <memory>

#include "cluster/forwarding/forwarder.h"
#include "cluster/peer/routes.h"
#include "common/base/clock.h"
#include "common/net/client.h"
#include "services/requests/requests.h"
#include "services/transactions/call.h"
#include "services/transactions/host.h"

namespace rqlite::replica {
class Database;
}  // namespace rqlite::replica

namespace rqlite::transactions {

// Brings clients' calls to the host of their transaction, from any node and for every protocol.
//
// A transaction begins on the leader, whose view is the newest; with level none, on this node,
// unless it needs the write lock. It stays there when another node becomes the leader.
//
// Thread-safe.
class Transactions final : private Host::Dependencies {
 public:
  // The other parts of this node, which must outlive *this.
  struct Node {
    replica::Database& database;
    replica::ClusterMember& self;
    requests::Requests& requests;
    forwarding::Forwarder& forwarder;
    net::Client& client;
    const Clock& clock;
    MemoryBudget* budget = nullptr;  // for large values; null: no limit
  };
  Transactions(const Node& node, const Host::Limits& limits);

  // As Host::call(). kUnknown: the response of the host was lost. If `gone` has stopped by the time
  // an immediate transaction has begun, it is rolled back, so that it does not hold up the others.
  void call(Call call, Then then, const std::stop_token& gone = {});
  // Lets other nodes' call() reach this one.
  void add_routes(peer::Routes& routes);

  [[nodiscard]] Host& host() { return host_; }

 private:
  void call_here(Call call, Then then);
  void answer(const net::Request& request, std::shared_ptr<net::Reply> reply);
  // Makes `then` roll back what `call` begins for a client that is gone.
  Then unless_gone(const Call& call, std::stop_token gone, Then then);

  void take_view(execution::Level level, OnView then) override;
  raft::Index applied_index() override;
  void run(std::move_only_function<void(const Status&)> work) override;
  void commit(Bytes request, requests::Requests::Then then) override;

  const Node node_;
  const forwarding::LeaderRoute<Call, Reply> route_;
  Host host_;
};

}  // namespace rqlite::transactions
