#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// POST /db/rows/<table>: queues an INSERT for each JSON object of the body (rows_body.h).
//
// Log and metrics agents read only the status, and label their bodies in many ways. So a request
// that was not queued never gets 2xx, and Content-Type is ignored.
void insert_rows(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
