#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "api/http/local_node.h"
#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/net/message.h"
#include "services/queue/spaced_numbers.h"

namespace rqlite::http {

// Each node has its own queue, sequence numbers and dead letters, but a client behind a load
// balancer cannot choose the node that it reaches. These functions find and ask the right one.
//
// Precondition of all: the node is open. Callbacks run on any thread, and must not block.

// Names a node, or this one, in the header X-Rqlite-Node.
net::Response with_node(net::Response response, const std::string& encoded_id);
inline net::Response with_node(net::Response response, const LocalNode& node) {
  return with_node(std::move(response), node.encoded_id());
}

// The parameter `node`, unless it is absent or names this node.
std::optional<std::string> other_node_named(LocalNode& node, const net::Parameters& parameters);

// The contiguous numbers that a number from a client stands for, in either of its forms.
queue::Neighbors numbers_next_to(LocalNode& node, std::uint64_t given);

// These two take contiguous numbers.
//
// Whether this node has a record of having given out the number.
bool is_own_number(LocalNode& node, std::uint64_t number);
// Another member whose queue has delivered a request with this number.
std::optional<std::string> other_node_with(LocalNode& node, std::uint64_t number);

// Has the member `node_id` answer the request, with the client's credentials. If it does not, or is
// silent for `timeout`, `on_failure` makes the response. kInvalid: it is not a member.
void forward_to_node(LocalNode& node, const std::string& node_id, net::Request request,
                     Nanos timeout, std::shared_ptr<net::Reply> reply,
                     std::function<net::Response(const Status&)> on_failure);
// The usual `on_failure`.
net::Response node_not_reached(const Status& why);

// Sends the request, with `query` in place of its own, to all other members at once. `then` gets
// their JSON objects, by node id.
using NodeResponses = std::map<std::string, Result<Bytes>>;
void ask_other_nodes(LocalNode& node, const net::Request& request, std::string_view query,
                     Nanos timeout, std::function<void(const NodeResponses&)> then);

}  // namespace rqlite::http
