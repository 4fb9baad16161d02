#pragma once

#include <memory>
#include <string>

#include "api/http/local_node.h"
#include "api/http/routing/operation.h"
#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/net/message.h"

namespace rqlite::http {

// The node id in a body of /remove: an object whose only member is `id`, a string or null, which is
// the empty id. kInvalid for any other body.
Result<std::string> read_node_to_remove(Bytes body);

// The node id in a body of /leader: an object, of which the last member `id`, in any case, counts.
// The id is empty, for any node, if `id` is missing or null or the body is null. Text after the
// object is ignored. The error is the text for the client.
Result<std::string> read_successor(Bytes body);

// GET /nodes: lists the members of the cluster, and whether each can be reached.
void nodes(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// GET /leader: describes the leader as /nodes does.
void show_leader(LocalNode& node, const net::Request& request, std::shared_ptr<net::Reply> reply);

// POST /leader: makes the leader hand over to the member that the body names, or to any other.
Operation step_down_operation();

// DELETE /remove: has the leader remove the node that the body names from the cluster.
Operation remove_operation();

// POST /scrub: makes the leader compare the databases of the members. With the parameter `wait`,
// answers with what was found.
Operation scrub_operation();

}  // namespace rqlite::http
