#pragma once

#include <memory>
#include <string_view>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// The routes for libSQL's clients. The protocol itself is in hrana/.

// POST /v2/pipeline and its relatives. A user who may only query gets a stream that cannot write.
void libsql(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);
// The response at `path` without a login, in the form that the clients show to their users.
// `why`, if not empty, is the reason for which a JSON Web Token was refused.
net::Response libsql_unauthorized(std::string_view path, std::string_view why);

// GET /dump: the database as SQL.
void libsql_dump(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);
// GET /version.
void libsql_version(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);
// GET /v2, /v3 and /health, with which clients and monitors look for a server.
void libsql_probe(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
