#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// GET /db/backup: sends a consistent copy of the leader's database, as a file or as SQL text, at
// the client's pace, while writes continue. With `noleader`, that of this node.
void backup(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// POST /snapshot: takes a snapshot of this node's database.
void snapshot(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// POST /reap: removes old snapshots. Each snapshot replaces the one before, so there are none.
void reap(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
