#pragma once

#include "api/http/routing/operation.h"

namespace rqlite::http {

// POST /db/dry-run: tells what /db/request would do, or with `script`, /db/script. Stores nothing.
// The response has `changes` only if the request has run to its end.
Operation dry_run_operation();

}  // namespace rqlite::http
