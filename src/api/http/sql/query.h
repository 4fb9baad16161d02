#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "api/http/local_node.h"
#include "api/http/request_options.h"
#include "api/http/routing/operation.h"
#include "common/net/message.h"
#include "storage/execution/query.h"
#include "storage/sqlite/connection.h"

namespace rqlite::http {

// GET and POST /db/query: runs statements that read, on the node that their level asks for.
Operation query_operation();

// Its Operation::refuses, which reads of the past share.
bool refuses_query(LocalNode& node, net::Request& request, net::Reply& reply);

// POST /db/request: runs statements that read or write. If all only read, they run as a query;
// otherwise the leader writes them to the log as one entry. POST /db/script does the same for a
// part of a script (command::RequestFlags::script).
Operation unified_operation();

// GET and POST /db/sql: shows how statements would be rewritten for the log. Nothing is rewritten
// here, so each stays as it is, or comes with its error if SQLite cannot parse it. With the
// parameter `split`, takes texts apart into their statements.
void analyze_sql(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// Answers a dry run that only reads as its real run would, and with no changes.
void answer_dry_query(LocalNode& node, execution::Query query, Recipient to);

// Runs a request for /db/query on a copy of the database, and blocks until the client has the
// results. If it returns an error, it has sent nothing.
using QueryOfCopy = std::move_only_function<Status(sqlite::Connection&)>;
// Empty if the request is invalid; then it is answered.
QueryOfCopy accept_query_of_copy(LocalNode& node, net::Request& request,
                                 const std::shared_ptr<net::Reply>& reply);

}  // namespace rqlite::http
