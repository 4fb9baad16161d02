#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cluster/forwarding/client_request.h"
#include "cluster/forwarding/large_responses.h"
#include "common/net/client.h"
#include "common/net/message.h"
#include "storage/command/command.h"

namespace rqlite::forwarding {

// The request's "/path?query", escaped for a request line.
std::string target_of(const net::Request& request);

// Passes clients' HTTP requests on to another node as they came, login included, and the responses
// back. Large responses are streamed.
//
// Thread-safe. Callbacks run on the HTTP client's thread, or on the caller's if it is closed.
class Relay {
 public:
  // `client` must outlive it. `headers` makes those that the other node expects from a member.
  // `large_responses`: see LargeResponses.
  Relay(net::Client& client, std::function<net::HeaderFields()> headers,
        std::size_t large_responses)
      : client_(client), headers_(std::move(headers)), large_responses_(large_responses) {}

  // `address` is that of the other node's inter-node port. `body` supplies the body if `request`,
  // which must exist until this returns, does not hold it.
  net::CallHandle send(const std::string& address, const net::Request& request,
                       std::shared_ptr<net::BodySource> body, const Copy& copy,
                       std::shared_ptr<net::Reply> reply, std::shared_ptr<RelayedRequest> relayed);

  // Waits until all large responses have ended. Call after the HTTP client and the connections of
  // this node's clients are closed.
  void join() { large_responses_.wait(); }

 private:
  net::Client& client_;
  const std::function<net::HeaderFields()> headers_;
  LargeResponses large_responses_;
};

// A client's HTTP request that the leader must answer.
class HttpRequest final : public ClientRequest {
 public:
  // Answers a request on this node; on the connection's thread.
  using RunHere =
      std::function<void(net::Request request, std::shared_ptr<net::Reply> reply,
                         const std::optional<command::Origin>& origin, OnFailure rejected)>;
  struct Parts {
    net::Request request;
    std::shared_ptr<net::BodySource> body;  // supplies the body if `request` does not hold it
    std::shared_ptr<net::Reply> reply;
    RunHere run_here;                                        // not for Repeat::kOnce
    std::function<net::Response(const Status&)> on_failure;  // makes the client's response
  };
  // `relay` must outlive the request.
  HttpRequest(Relay& relay, Parts parts)
      : relay_(relay), parts_(std::move(parts)), headers_(parts_.request.headers->keep()) {
    parts_.request.headers = headers_.get();
  }

  net::CallHandle send(const replica::Leader& to, const Copy& copy,
                       std::shared_ptr<RelayedRequest> relayed) override;
  void run_here(const std::optional<command::Origin>& origin, OnFailure rejected) override;
  void fail(const Status& why) override;

 private:
  Relay& relay_;
  Parts parts_;
  const std::shared_ptr<const net::Headers> headers_;
};

}  // namespace rqlite::forwarding
