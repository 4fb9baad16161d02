#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/status.h"
#include "cluster/claims.h"
#include "net/message.h"

namespace rqlite::cluster {

class Cluster;

// Answers requests from other nodes, and refuses those from another cluster or for another node.
//
// Threads: those of the inter-node port.
class PeerPort final : public net::Handler {
 public:
  // `forwarded` answers client requests that another node passes on. Both must outlive it.
  PeerPort(Cluster& cluster, net::Handler& forwarded) : cluster_(cluster), forwarded_(forwarded) {}

  void handle(net::Request request, std::shared_ptr<net::Reply> reply) override;
  void admit(net::Request head, std::function<void(Admission)> then) override;

  [[nodiscard]] Claims& claims() { return claims_; }

 private:
  struct Route;
  static const Route* find_route(const std::string& path);
  // The response to a request that can be refused before its body is read, if there is a reason.
  // Not for client requests.
  std::optional<net::Response> refusal_of(const net::Request& head);
  // Ok if the request comes from this node's cluster. Notes streams from others.
  Status check_cluster(const net::Request& request);
  // Counts a client request by its path in the client API.
  void count_passed_on(const std::string& path);

  void identity(net::Request request, std::shared_ptr<net::Reply> reply);
  void join(net::Request request, std::shared_ptr<net::Reply> reply);
  void founding(net::Request request, std::shared_ptr<net::Reply> reply);
  void stream(net::Request request, std::shared_ptr<net::Reply> reply);
  void meta(net::Request request, std::shared_ptr<net::Reply> reply);
  void snapshot(net::Request request, std::shared_ptr<net::Reply> reply);
  void snapshot_part(net::Request request, std::shared_ptr<net::Reply> reply);
  void snapshot_done(net::Request request, std::shared_ptr<net::Reply> reply);
  void batch(net::Request request, std::shared_ptr<net::Reply> reply);
  void request(net::Request request, std::shared_ptr<net::Reply> reply);
  void transaction(net::Request request, std::shared_ptr<net::Reply> reply);
  void applied(net::Request request, std::shared_ptr<net::Reply> reply);
  void digest(net::Request request, std::shared_ptr<net::Reply> reply);
  void damage(net::Request request, std::shared_ptr<net::Reply> reply);
  void changes(net::Request request, std::shared_ptr<net::Reply> reply);
  void delivered(net::Request request, std::shared_ptr<net::Reply> reply);

  Cluster& cluster_;
  net::Handler& forwarded_;
  Claims claims_;
};

}  // namespace rqlite::cluster
