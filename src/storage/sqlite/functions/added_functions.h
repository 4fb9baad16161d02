#pragma once

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/status.h"

struct sqlite3;

namespace rqlite::sqlite {

class Authorizer;

// The functions that a connection has from cluster level 6 on: libSQL's vectors, the percentiles
// and generate_series; from level 7 on also current_user(). Any change of their results needs a new
// level.
//
// Both changes make SQLite read the schema again, because it compiles the expressions in there by
// the functions that it knows. They return SQLite's code, and need a connection on which no
// statement runs. Threads: that of the connection.
class AddedFunctions {
 public:
  enum class Set : std::uint8_t { kNone, kWithoutCurrentUser, kAll };

  // Leaves out the names that an extension has taken. `authorizer` has the user's name and rights,
  // and must outlive the connection's statements; only kAll needs one. The functions outlive *this.
  int add(sqlite3* database, Set set = Set::kWithoutCurrentUser, Authorizer* authorizer = nullptr);
  int remove(sqlite3* database);
  [[nodiscard]] Set added() const { return added_; }

  // Fails if the statement, which SQLite has compiled, defines something that no row could satisfy:
  // an invalid vector index, or a constraint, index or generated column with current_user().
  Status check_definition(sqlite3* database, std::string_view sql) const;

 private:
  [[nodiscard]] bool has(std::string_view name) const;

  Set added_ = Set::kNone;
  std::vector<std::pair<const char*, int>> functions_;  // with their number of arguments
  std::vector<const char*> modules_;
};

}  // namespace rqlite::sqlite
