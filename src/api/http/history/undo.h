#pragma once

#include "api/http/routing/operation.h"

namespace rqlite::http {

// /db/undo/<write or range>: GET returns the preview or the script, and POST undoes the write.
Operation undo_operation();

}  // namespace rqlite::http
