#pragma once

#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "storage/command/result.h"
#include "storage/execution/query.h"
#include "storage/sqlite/connection.h"

namespace rqlite::execution {

// What is known of a statement before it runs.
struct Description {
  struct Column {
    std::string name;
    std::string declared_type;
  };
  std::vector<std::string> parameters;  // with their prefixes; empty: without a name
  std::vector<Column> columns;
  bool is_read_only = true;
};

// Prepares the first statement of `sql`, without any effect. Passes its description to `sink` as
// columns and rows, so that it reaches the client like any result.
sqlite::Error describe(sqlite::Connection& connection, BytesView sql, QuerySink& sink);

// Reads those rows.
Description description_in(const command::Rows& rows);

}  // namespace rqlite::execution
