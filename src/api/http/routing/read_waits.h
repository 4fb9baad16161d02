#pragma once

#include <functional>
#include <memory>

#include "api/http/local_node.h"
#include "api/http/request_options.h"
#include "common/base/clock.h"
#include "common/net/message.h"
#include "storage/execution/query.h"

namespace rqlite::http {

// Reads that wait until this node has applied a log entry. All callbacks run on the connection's
// thread.

// Whether read_on_follower() should take a read that would otherwise be forwarded.
bool is_for_follower(LocalNode& node, const net::Request& request, const execution::Query& query);

// Calls `here`, which reads at level none, once that is linearizable. Calls `forward` if this node
// does not catch up, or if `here` reports a failure; `deadline` is the end of the `timeout`.
void read_on_follower(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply,
                      std::function<void(net::Request&, OnRejected)> here,
                      std::function<void(net::Request&, TimePoint deadline)> forward);

// Calls `then` once this node has applied the entry that the parameter `after` names. Responds
// instead if that is no index of this cluster, or if the entry is not applied in time.
void read_after_index(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply,
                      std::function<void(net::Request&)> then);

}  // namespace rqlite::http
