#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// The routes for libSQL's clients. The protocol itself is in hrana/.

// POST /v2/pipeline and its relatives. A user who may only query gets a stream that cannot write.
void libsql(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);
// Whether the request is for one of these.
bool is_for_libsql(const net::Request& request);
// Their response without a login, in the form that the clients show to their users.
net::Response libsql_unauthorized();

// GET /v2, /v3 and /health, with which clients and monitors look for a server.
void libsql_probe(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
