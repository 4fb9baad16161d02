#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// Whether the request has the parameter `at` or `before`.
bool asks_for_the_past(const net::Request& request);

// /db/query and /db/backup for such a request.
void past_query(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);
void past_backup(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
