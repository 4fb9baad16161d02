#pragma once

#include "api/http/routing/operation.h"

namespace rqlite::http {

// POST /db/optimize: runs now what -auto-optimize-int runs at its interval.
Operation optimize_operation();

}  // namespace rqlite::http
