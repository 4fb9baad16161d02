#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "api/http/routing/operation.h"
#include "common/net/message.h"

namespace rqlite::http {

// POST /db/load: has the leader replace the database by the one in the body, or run the body as SQL
// text. The text is one statement, in a transaction unless it has its own. It may have any encoding
// of base/text_encoding.h and any line ends. Dumps of the sqlite3 shell are rewritten where they
// need permissions that no client has. The parameter `not_utf8` stores bytes that are not UTF-8
// instead of refusing them.
Operation load_operation();

// POST /boot: replaces the database of a single-node cluster by the one in the body.
void boot(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
