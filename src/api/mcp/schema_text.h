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

// The body for /db/query. Empty: all tables on which the caller has a right.
Bytes schema_statements(std::string_view table, const Rights& rights);
// Describes the response to that, with as much detail as fits into a result: the definitions, or
// the columns, or the names. kInvalid if the table does not exist. The last result of a
// response that `is_partial` lacks rows.
Result<std::string> schema_text(json::JsonView response, bool is_partial, const Rights& rights,
                                bool has_history);

}  // namespace rqlite::mcp
