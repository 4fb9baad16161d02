#pragma once

#include "storage/command/request.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/statement_cache.h"

namespace rqlite::execution {

// While it exists, the statements of a tool's request (RequestFlags::is_of_tool) must not use
// double quotes for strings. They bypass the cache, because the check is a part of preparing them.
//
// All arguments must outlive it. Scopes do not nest.
class ToolScope {
 public:
  ToolScope(sqlite::Connection& connection, sqlite::StatementCache& cache,
            command::RequestFlags flags)
      : connection_(connection), cache_(cache) {
    set(flags.is_of_tool);
  }
  ~ToolScope() { set(false); }
  ToolScope(const ToolScope&) = delete;
  ToolScope& operator=(const ToolScope&) = delete;

 private:
  void set(bool is_on) {
    connection_.refuse_quoted_strings(is_on);
    cache_.bypass(is_on);
  }

  sqlite::Connection& connection_;
  sqlite::StatementCache& cache_;
};

}  // namespace rqlite::execution
