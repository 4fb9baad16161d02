#pragma once

#include "api/http/routing/operation.h"
#include "common/net/message.h"

namespace rqlite::http {

// Whether the request has the parameter `at` or `before`.
bool asks_for_the_past(const net::Request& request);

// /db/query and /db/backup for a request that asks_for_the_past().
Operation past_query_operation();
Operation past_backup_operation();

}  // namespace rqlite::http
