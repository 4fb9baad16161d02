#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "api/http/local_node.h"
#include "api/http/request_options.h"
#include "api/http/routing/operation.h"
#include "api/http/routing/pending_request.h"
#include "common/net/message.h"
#include "storage/execution/query.h"

namespace rqlite::http {

// Decides whether a request runs here or at the leader. Each row of the route table in routes.cc
// has one of local(), routed() and delegated().
//
// A request is never forwarded twice: if it reaches a node that no longer leads, the node that
// forwarded it gets the failure.

// Where an operation runs, and whether it is sent again after a failure.
enum class Policy : std::uint8_t {
  // At the leader. It changes nothing, so it is sent as often as needed.
  kRead,
  // A read that follows the parameter `level`. None: here. Linearizable: here if this follower
  // catches up in time. Otherwise at the leader.
  kByLevel,
  // At the leader, after this node's queued writes. It is sent as often as needed, and the state
  // machine applies only the first copy.
  kWrite,
  // By its level if all its statements only read, otherwise as a write.
  kByStatements,
  // At this leader or the next. It is not sent again once a leader may have received it.
  kCommand,
  // At the present leader, which gets it at most once. It fails if there is no leader.
  kOnce,
  // At most once, at a leader that has applied all acknowledged writes. With `noleader`, here. The
  // node that runs it is open and has cluster level 4.
  kReadyLeader,
};

// Takes an allowed request, on the connection's thread.
using Routing = std::function<void(LocalNode&, net::Request&&, std::shared_ptr<net::Reply>)>;

// The node that gets the request answers it.
inline Routing local(Routing answer) { return answer; }
// The policy chooses the node. With `redirect`, the client is sent to the leader instead.
Routing routed(Policy policy, Operation operation);
// This node translates the request, and a service takes the result to the right node: the queue, a
// transaction, or a libSQL stream.
inline Routing delegated(Routing answer) { return answer; }

// The steps of Policy::kByLevel, for a libSQL cursor, which is known to be a read only after its
// stream has parsed it. If reads_here(), the caller runs it with rejection_to_sender(). Otherwise
// it calls route_read().
bool reads_here(LocalNode& node, const net::Request& request, execution::Level level);
// Reports a failure to the node that forwarded the request; null if none did.
OnRejected rejection_to_sender(const net::Request& request,
                               const std::shared_ptr<net::Reply>& reply);
// The read is not sent again once it is older than `within`.
void route_read(const SharedOperation& operation, const Pending& pending, execution::Level level,
                Nanos within = Nanos::max());

}  // namespace rqlite::http
