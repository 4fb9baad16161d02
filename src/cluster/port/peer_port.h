#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "cluster/peer/routes.h"
#include "cluster/port/counters.h"
#include "common/base/status.h"
#include "common/net/message.h"

namespace rqlite::port {

// Passes requests from other nodes to their routes, and refuses those from another cluster.
//
// Threads: those of the inter-node port.
class PeerPort final : public net::Handler {
 public:
  // Ok if the request comes from a member.
  using CheckMember = std::function<Status(const net::Request&)>;

  // `early` are the routes that exist before the store opens. `forwarded` answers client requests
  // that another node passes on. It and `counters` must outlive *this.
  PeerPort(peer::Routes early, CheckMember check_member, net::Handler& forwarded,
           Counters& counters)
      : early_(std::move(early)),
        check_member_(std::move(check_member)),
        forwarded_(forwarded),
        counters_(counters) {}

  // Adds all other routes. Call this once, on any thread.
  void serve(peer::Routes routes);

  void handle(net::Request request, std::shared_ptr<net::Reply> reply) override;
  void admit(net::Request head, std::function<void(Admission)> then) override;

 private:
  // Whether a member has sent it. Counts a refusal.
  Status check_sender(const net::Request& head);
  // Returns the refusal, or sets `route`. Not for client requests.
  std::optional<net::Response> find_route(const net::Request& head,
                                          const peer::Routes::Route*& route);

  const peer::Routes early_;
  const CheckMember check_member_;
  net::Handler& forwarded_;
  Counters& counters_;
  peer::Routes late_;  // constant once is_serving_ is set
  std::atomic<bool> is_serving_{false};
};

}  // namespace rqlite::port
