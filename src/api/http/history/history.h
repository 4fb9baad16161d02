#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// GET /db/history: lists the recorded writes, newest first.
void list_history(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// DELETE /db/history: erases the history of all members. Answers once the leader records again.
void erase_history(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// GET /db/history/jobs lists the jobs with their progress. DELETE /db/history/jobs/<id> cancels
// one.
void history_jobs(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
