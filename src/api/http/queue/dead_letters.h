#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// /db/queue/failed: GET lists a node's dead letters, POST resends them, DELETE removes them. POST
// with `all` resends those of every member.
void dead_letters(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
