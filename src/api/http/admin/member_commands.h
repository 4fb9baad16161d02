#pragma once

#include <string>
#include <string_view>

#include "api/http/routing/operation.h"
#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/net/message.h"

namespace rqlite::http {

// The node id in a body of /remove, /promote or /demote: an object whose only member is `id`, a
// string or null, which is the empty id. kInvalid for any other body.
Result<std::string> read_node_id(Bytes body);

// The node id in a body of /leader: an object, of which the last member `id`, in any case, counts.
// The id is empty, for any node, if `id` is missing or null or the body is null. Text after the
// object is ignored. The error is the text for the client.
Result<std::string> read_successor(Bytes body);

// {"error": …}, as /leader, /remove, /promote and /demote fail.
net::Response json_failure(int status, std::string_view error);

// POST /leader: makes the leader hand over to the member that the body names, or to any other.
Operation step_down_operation();

// DELETE /remove: has the leader remove the node that the body names from the cluster.
Operation remove_operation();

// POST /promote and /demote: has the leader give or take the vote of the node that the body names.
Operation role_operation(bool votes);

// POST /scrub: makes the leader compare the databases of the members. With the parameter `wait`,
// answers with what was found.
Operation scrub_operation();

}  // namespace rqlite::http
