#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/sql/control.h"

namespace rqlite::sql {

// The name in a statement about a savepoint, in lower case; nullopt if it has a syntax error.
std::optional<std::string> savepoint_in(std::string_view statement, Control control);

// Follows a connection's transaction and savepoints through its statements, if all succeed.
class Nesting {
 public:
  // Takes the next statement, and returns control_of() it.
  Control add(std::string_view statement);

  // Whether a transaction is open, by BEGIN or by a savepoint.
  [[nodiscard]] bool is_open() const { return has_begun_ || !savepoints_.empty(); }

 private:
  bool has_begun_ = false;
  std::vector<std::string> savepoints_;  // in lower case; the innermost one is last
};

}  // namespace rqlite::sql
