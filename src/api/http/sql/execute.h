#pragma once

#include <memory>
#include <string>

#include "api/http/request_options.h"
#include "api/http/routing/operation.h"
#include "common/net/message.h"
#include "storage/replica/write.h"

namespace rqlite::http {

// POST /db/execute: has the leader write the statements to the log as one entry, and returns their
// results. With `queue`, see queue/queued_write.h.
Operation execute_operation();

// Makes the callback that answers the client with the results of a write. `served_by` must outlive
// the request. `on_rejected` may be null.
std::unique_ptr<replica::WriteCallback> make_write_reply(RequestOptions options,
                                                         std::shared_ptr<net::Reply> reply,
                                                         const std::string& served_by,
                                                         OnRejected on_rejected);

}  // namespace rqlite::http
