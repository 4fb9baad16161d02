#pragma once

#include <string_view>
#include <utility>
#include <vector>

#include "common/base/status.h"

struct sqlite3;

namespace rqlite::sqlite {

class Authorizer;

// The functions that a connection has from cluster level 6 on: libSQL's vectors, the percentiles
// and generate_series. Any change of their results needs a new level.
//
// Both changes make SQLite read the schema again, because it compiles the expressions in there by
// the functions that it knows. They return SQLite's code, and need a connection on which no
// statement runs. Threads: that of the connection.
class AddedFunctions {
 public:
  // Leaves out the names that an extension has taken. `authorizer` has the rights of limited users,
  // and must outlive the connection's statements. The functions outlive *this.
  int add(sqlite3* database, Authorizer* authorizer = nullptr);
  int remove(sqlite3* database);
  [[nodiscard]] bool are_added() const { return are_added_; }

  // Fails if the statement, which SQLite has compiled, creates a vector index that cannot work.
  Status check_definition(sqlite3* database, std::string_view sql) const;

 private:
  bool are_added_ = false;
  std::vector<std::pair<const char*, int>> functions_;  // with their number of arguments
  std::vector<const char*> modules_;
};

}  // namespace rqlite::sqlite
