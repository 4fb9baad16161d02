#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/base/bytes.h"
#include "common/net/message.h"
#include "services/queue/dead_letter.h"

namespace rqlite::http {

// /db/queue/failed: GET lists this node's dead letters, POST resends them, DELETE removes them.
void dead_letters(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// Appends the letter as one line of JSON, whose `statements` are a body for /db/execute.
void append_json_line(Bytes& to, const queue::DeadLetter& letter);

}  // namespace rqlite::http
