#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "api/http/local_node.h"
#include "api/http/request_options.h"
#include "common/base/bytes.h"
#include "common/net/client.h"
#include "common/net/message.h"
#include "storage/command/command.h"

namespace rqlite::http {

// One attempt to answer a request on this node.
struct Attempt {
  // Identifies a write that may have been sent to a leader before, so that it is applied once.
  std::optional<command::Origin> origin = std::nullopt;
  // If set, it gets a failure in place of the client, because another node may still answer.
  OnRejected on_rejected = nullptr;
  // If set, the request may only read here. One that writes calls this instead, on any thread.
  std::function<void()> on_write = nullptr;
  // This follower has caught up with the leader, so a read at level none is linearizable.
  bool is_current = false;
};

// What differs between routes when a request goes to another node.
struct ProxyOptions {
  // Makes the response if no leader answers.
  std::function<net::Response(const Status&)> on_failure;
  std::string_view redirect_type = {};              // the Content-Type of a redirect; empty: none
  std::shared_ptr<net::BodySource> body = nullptr;  // if the request does not hold it
  bool ends_with_client = false;                    // the leader notices if the client disconnects
  // It has no default timeout, and gets a new connection, which cannot be stale.
  bool is_long = false;
  bool redirect_can_fail = false;  // a redirect without a leader goes to `on_failure`
};

// The work of a route that may need the leader. It does not decide where it runs: router.h does,
// and calls these functions on the connection's thread.
struct Operation {
  // Optional. Runs first on each node that gets the request. True: it has responded.
  bool (*refuses)(LocalNode&, net::Request&, net::Reply&) = nullptr;
  // Answers on this node, which may not be open or may lack a leader. It must leave the request fit
  // for another attempt.
  std::function<void(LocalNode&, net::Request&, std::shared_ptr<net::Reply>, Attempt)> run;
  std::function<ProxyOptions(LocalNode&, const net::Request&)> proxy_options;
  // For Policy::kWrite and kByStatements. Returns the encoded statements: empty if there are none,
  // nullopt if this node would refuse them.
  std::optional<Bytes> (*statements)(LocalNode&, net::Request&) = nullptr;
  bool runs_reads = false;  // if those statements only read, they run as a query
};

using SharedOperation = std::shared_ptr<const Operation>;

// Sends the response and returns true, for Operation::refuses.
inline bool refuse_with(net::Response response, net::Reply& reply) {
  reply.send(std::move(response));
  return true;
}

}  // namespace rqlite::http
