#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// Transactions over several requests:
//
//   POST   /db/transaction                  begins one, and runs the statements of the body
//   POST   /db/transaction/<name>           runs statements
//   POST   /db/transaction/<name>/commit    runs the last statements, and commits
//   POST   /db/transaction/<name>/rollback  rolls back, for web pages, which may not send DELETE
//   DELETE /db/transaction/<name>           rolls back
//
// A commit has status 200 only if the transaction is committed.
void transaction(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
