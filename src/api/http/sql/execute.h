#pragma once

#include <memory>

#include "api/http/request_options.h"
#include "api/http/routing/operation.h"
#include "storage/replica/write.h"

namespace rqlite::http {

// POST /db/execute: has the leader write the statements to the log as one entry, and returns their
// results. With `queue`, see queue/queued_write.h.
Operation execute_operation();

// Makes the callback that answers the client with the results of a write.
std::unique_ptr<replica::WriteCallback> make_write_reply(Recipient to);

}  // namespace rqlite::http
