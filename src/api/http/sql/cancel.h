#pragma once

#include "api/http/routing/operation.h"
#include "common/net/message.h"

namespace rqlite::http {

// POST /db/cancel?key=K: ends the caller's request with that idempotency key, a long write or a
// read.
Operation cancel_by_key_operation();

// POST /activity?stop=4711.1: cancels the long write of that name.
bool stops_a_write(const net::Request& request);
Operation cancel_by_name_operation();

}  // namespace rqlite::http
