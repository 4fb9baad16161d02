#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>

#include "cluster/forwarding/large_responses.h"
#include "cluster/forwarding/retry_policy.h"
#include "common/base/clock.h"
#include "common/base/status.h"
#include "common/net/client.h"
#include "storage/command/command.h"
#include "storage/replica/members/cluster_view.h"

namespace rqlite::forwarding {

// One copy of a request, as it is sent to the leader.
struct Copy {
  std::optional<command::Origin> origin;    // of a write
  Nanos timeout{std::chrono::seconds(30)};  // of each step, and of connecting
  bool new_connection = false;
};

// The request in flight that a copy belongs to, as the code that sends the copy sees it.
// Thread-safe.
class RelayedRequest {
 public:
  virtual ~RelayedRequest() = default;
  // Called once for each copy that got no response. The client has received nothing.
  virtual void failed(const Failure& failure) = 0;
  // Whether an earlier copy may have been executed. Then only a response that holds for that copy
  // too is passed to the client.
  [[nodiscard]] virtual bool is_in_doubt() = 0;
  // Hands over the request's permit, for a large response that is still on its way. Null: it has
  // none.
  [[nodiscard]] virtual Permit take_permit() = 0;
};

// A client's request that the leader must execute, in the form of the client's protocol.
// LeaderProxy decides what happens to it, and calls one method at a time, on any thread.
class ClientRequest {
 public:
  using OnFailure = std::function<void(const Status&)>;

  virtual ~ClientRequest() = default;
  // Sends a copy to the leader, and its response to the client. Tells `relayed` if there is none.
  virtual net::CallHandle send(const replica::Leader& to, const Copy& copy,
                               std::shared_ptr<RelayedRequest> relayed) = 0;
  // Executes the request on this node, which leads now. On failure calls `rejected` instead of
  // answering the client. Not for Repeat::kOnce. Requests that may write have an origin.
  virtual void run_here(const std::optional<command::Origin>& origin, OnFailure rejected) = 0;
  // Tells the client that no leader has answered.
  virtual void fail(const Status& why) = 0;
};

}  // namespace rqlite::forwarding
