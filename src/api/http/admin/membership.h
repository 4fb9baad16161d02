#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// GET /nodes: lists the members of the cluster, and whether each can be reached.
void nodes(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// GET /leader: describes the leader as /nodes does.
void show_leader(LocalNode& node, const net::Request& request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
