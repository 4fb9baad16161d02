#include "cluster/port/peer_port.h"

#include <cstdint>

#include "cluster/peer/peer_protocol.h"
#include "common/base/text.h"

namespace rqlite::port {
namespace {

using Route = peer::Routes::Route;

// A browser sends one of these headers, a node sends neither. A web page must not be able to add
// members, for which it would need no response.
bool is_from_web_page(const net::Request& request) {
  return !request.headers->values("Origin").empty() ||
         !request.headers->values("Sec-Fetch-Site").empty();
}

net::Response no_web_pages() {
  return net::Response::text(403, "this port is for nodes, not for web pages");
}

// Bounds the body of requests that any node may send.
constexpr std::uint64_t kOpenBodyBytesMax = 64 << 10;

// Whether the body is known to be within that bound.
bool is_small(const net::Request& head) {
  const auto length = peer::header_of(head, "Content-Length");
  if (!length || !head.headers->values("Transfer-Encoding").empty()) return false;
  return to_number(*length).value_or(UINT64_MAX) <= kOpenBodyBytesMax;
}

}  // namespace

void PeerPort::serve(peer::Routes routes) {
  late_ = std::move(routes);
  is_serving_ = true;
}

Status PeerPort::check_sender(const net::Request& head) {
  Status status = check_member_(head);
  if (!status.ok()) counters_.unauthorized++;
  return status;
}

std::optional<net::Response> PeerPort::find_route(const net::Request& head, const Route*& route) {
  const bool is_serving = is_serving_;
  route = early_.find(head.path);
  if (route == nullptr && is_serving) route = late_.find(head.path);
  if (route == nullptr) {
    // To other nodes, 404 means that this one runs a release without the route.
    if (!is_serving && head.path.starts_with(peer::kProtocol)) {
      return peer::failure({Code::kUnavailable, "store not open"});
    }
    counters_.unknown_routes++;
    return net::Response::bare(404);
  }
  if (head.method != route->method) return net::Response::bare(405);
  if (route->access == peer::Routes::Access::kAnyNode) return std::nullopt;
  const Status status = check_sender(head);
  return status.ok() ? std::nullopt : std::optional(peer::failure(status));
}

void PeerPort::handle(net::Request request, std::shared_ptr<net::Reply> reply) {
  if (is_from_web_page(request)) return reply->send(no_web_pages());
  if (request.path.starts_with(peer::kForwardPath)) {
    if (const Status status = check_sender(request); !status.ok()) {
      return reply->send(peer::failure(status));
    }
    request.path.erase(0, peer::kForwardPath.size());
    counters_.received[forwarding::kind_of(request.path)]++;
    request.is_forwarded = true;
    return forwarded_.handle(std::move(request), std::move(reply));
  }
  if (request.path == peer::kMetaPath) counters_.meta_requests++;
  const Route* route = nullptr;
  if (std::optional<net::Response> refusal = find_route(request, route)) {
    return reply->send(*std::move(refusal));
  }
  Result<net::Parameters> parameters = net::Parameters::parse(request.raw_query);
  if (!parameters.ok()) return reply->send(peer::bad_request(parameters.error().text()));
  request.parameters = *std::move(parameters);
  if (request.path == peer::kRequestPath || request.path == peer::kTransactionPath) {
    counters_.received[forwarding::RequestKind::kRequest]++;
  }
  route->handle(std::move(request), std::move(reply));
}

void PeerPort::admit(net::Request head, std::function<void(Admission)> then) {
  if (is_from_web_page(head)) return then({no_web_pages(), nullptr});
  if (!head.path.starts_with(peer::kForwardPath)) {
    const Route* route = nullptr;
    std::optional<net::Response> refusal = find_route(head, route);
    if (!refusal && route->access == peer::Routes::Access::kAnyNode && !is_small(head)) {
      counters_.too_large++;
      refusal =
          net::Response::text(413, "the request is too large, or does not say how large it is");
    }
    return then({std::move(refusal), nullptr});
  }
  if (const Status status = check_sender(head); !status.ok()) {
    return then({peer::failure(status), nullptr});
  }
  head.path.erase(0, peer::kForwardPath.size());
  head.is_forwarded = true;
  auto counted = [this, kind = forwarding::kind_of(head.path),
                  then = std::move(then)](Admission admission) {
    // handle() counts the requests that are admitted.
    if (admission.refusal) counters_.received[kind]++;
    then(std::move(admission));
  };
  forwarded_.admit(std::move(head), std::move(counted));
}

}  // namespace rqlite::port
