#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/json/json_view.h"

namespace rqlite::mcp {

// The caller's encoded sqlite::UserLimits; empty: it has no limits. The two differ if the user `*`
// is limited, and the caller has only the permission `query`.
struct Rights {
  Bytes to_read;
  std::optional<Bytes> to_write;  // nullopt: it may not write
};

// The body for /db/query. Empty: all tables.
Bytes schema_statements(std::string_view table);
// Describes the response to that. All names come before the definitions, which may be cut.
// kInvalid if the table does not exist.
Result<std::string> schema_text(json::JsonView response, const Rights& rights);

}  // namespace rqlite::mcp
