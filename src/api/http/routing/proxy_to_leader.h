#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "api/http/local_node.h"
#include "api/http/request_options.h"
#include "cluster/forwarding/relay.h"
#include "cluster/forwarding/retry_policy.h"
#include "common/base/clock.h"
#include "common/net/message.h"
#include "storage/command/command.h"

namespace rqlite::http {

// A client's request that another node may have to answer. What it refers to must outlive the
// request.
struct ProxiedRequest {
  LocalNode& node;
  net::Request& request;  // proxy_to_leader() takes it
  const std::shared_ptr<net::Reply>& reply;
  std::string_view preset_type;  // of responses of the route; empty: none
  forwarding::Repeat repeat;
  Nanos within = Nanos::max();  // a read is not repeated once it is this old
  // When the request's `timeout` ends, if it has waited before.
  std::optional<TimePoint> deadline = std::nullopt;
  // Supplies a body that is not in the request.
  std::shared_ptr<net::BodySource> body = nullptr;
  bool ends_with_client = false;  // the leader notices if the client disconnects
  // It has no default timeout, and gets a new connection, which cannot be stale.
  bool is_long = false;
  // Answers the request on this node, if it leads by then. Not for Repeat::kOnce.
  forwarding::HttpRequest::RunHere run_here = nullptr;
  // Makes the response if no leader answers.
  std::function<net::Response(const Status&)> on_failure;
};

// Whether proxy_to_leader() must take the request. If not, this node answers it.
bool is_for_leader(LocalNode& node, const net::Request& request, forwarding::Repeat repeat);
// Has the leader answer the request, or redirects the client to the leader if it asked for that.
// During an election, the request waits for the next leader.
void proxy_to_leader(ProxiedRequest proxied);

// A write that may have been sent to a leader before: another node forwarded it, or this node did
// before it became the leader. Without an origin, one that may still go to the next leader.
struct ForwardedWrite {
  std::optional<command::Origin> origin;
  OnRejected on_rejected;
};
inline std::optional<command::Origin> origin_of(const std::optional<ForwardedWrite>& forwarded) {
  return forwarded ? forwarded->origin : std::nullopt;
}

// A client's write that this node begins itself, kept in case it does not lead when the write is
// about to enter the log.
class KeptRequest : public std::enable_shared_from_this<KeptRequest> {
 public:
  // Handles the request anew, on the connection's thread.
  using Again = std::function<void(net::Request, std::shared_ptr<net::Reply>, TimePoint deadline)>;

  // False if the node is not open, or another node has forwarded the request and so keeps it.
  static bool is_needed(LocalNode& node, const net::Request& request);
  // When the `timeout` of a request ends that arrives now.
  static TimePoint deadline_of(LocalNode& node, const net::Request& request);

  KeptRequest(LocalNode& node, net::Request&& request, std::shared_ptr<net::Reply> reply,
              RequestOptions options, TimePoint deadline, Again again);

  // For the connection's thread.
  [[nodiscard]] net::Request& request() { return request_; }
  // Takes the place of the client for a failure. Calls `again` once the next leader is known, if
  // that may help and happens before the deadline. Otherwise tells the client.
  [[nodiscard]] ForwardedWrite as_write();

 private:
  LocalNode& node_;
  net::Request request_;
  const std::shared_ptr<const net::Headers> headers_;
  const std::shared_ptr<net::Reply> reply_;
  const RequestOptions options_;
  const TimePoint deadline_;
  const Again again_;
};

// Answers a request that writes, on this node.
using WriteHere = void (*)(LocalNode& node, net::Request& request,
                           std::shared_ptr<net::Reply> reply,
                           std::optional<ForwardedWrite> forwarded);
// Has the leader answer a request that writes; `run_here` does if it is this node. `deadline`:
// that of an earlier attempt, see KeptRequest.
void write_on_leader(LocalNode& node, net::Request&& request, std::shared_ptr<net::Reply> reply,
                     WriteHere run_here, std::optional<TimePoint> deadline = std::nullopt);
// Reports a failure to the node that forwarded the request; null if none did.
OnRejected refusal_of(const net::Request& request, const std::shared_ptr<net::Reply>& reply);

}  // namespace rqlite::http
