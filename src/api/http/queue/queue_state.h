#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/net/message.h"
#include "services/queue/report.h"

namespace rqlite::http {

// GET /db/queue: the state of the write queue. With `sequence_number`, the state of that request:
// with `wait`, once it is settled; with `node`, in the queue of that node. With `all`, also the
// state of the other members' queues.
void queue_state(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// The report of this node's queue, with its numbers as clients see them. Precondition: the node is
// open.
queue::Report shown_report(const LocalNode& node);

}  // namespace rqlite::http
