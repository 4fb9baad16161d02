#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// The handshake of a WebSocket for libSQL's clients, whose credentials follow in its first message.
// Each message then gets the checks of a request for /v3/pipeline: permissions, memory, activity.
void libsql_socket(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
