#pragma once

#include <memory>
#include <string_view>

#include "api/http/local_node.h"
#include "common/base/bytes.h"
#include "common/net/message.h"
#include "services/queue/letters/dead_letter.h"

namespace rqlite::http {

// /db/queue/failed: GET lists a node's dead letters, POST resends them, DELETE removes them. POST
// with `all` resends those of every member.
void dead_letters(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// Appends the letter as one line of JSON, whose `statements` are a body for /db/execute.
// `reader` is the name of the user who gets the line, and who would send that body.
void append_json_line(Bytes& to, const queue::DeadLetter& letter, std::string_view node_id,
                      std::string_view reader = {});

}  // namespace rqlite::http
