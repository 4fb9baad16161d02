#pragma once

#include "api/http/local_node.h"
#include "api/http/routing/operation.h"
#include "api/http/routing/pending_request.h"
#include "cluster/forwarding/retry_policy.h"
#include "common/base/clock.h"
#include "common/net/message.h"

namespace rqlite::http {

// Whether the client has asked for a redirect, and this node does not lead.
bool wants_redirect(LocalNode& node, const net::Request& request);

// Responds with the leader's URL for this request, or with an error if there is no leader.
void redirect_to_leader(const SharedOperation& operation, PendingRequest& pending);

// Takes the request out of `pending` and has the leader answer it. During an election, the request
// waits for the next leader, which may be this node. It is not sent again once it is older than
// `within`.
void proxy_to_leader(const SharedOperation& operation, PendingRequest& pending,
                     forwarding::Repeat repeat, Nanos within = Nanos::max());

}  // namespace rqlite::http
