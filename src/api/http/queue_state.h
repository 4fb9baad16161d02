#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/json/json_tree.h"
#include "common/net/message.h"
#include "services/queue/write_queue.h"

namespace rqlite::http {

// GET /db/queue: the state of the write queue. With `sequence_number`, the state of that request:
// with `wait`, once it is settled; with `node`, in the queue of that node.
void queue_state(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// The figures that `/db/queue` and `/status` share.
json::JsonTree queue_figures(const queue::Report& report, const queue::Batcher::Limits& limits);

}  // namespace rqlite::http
