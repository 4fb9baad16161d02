#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "storage/command/user.h"

namespace rqlite::execution {

// Tells the operator who has changed the schema: one line in the node's log for each CREATE, ALTER
// and DROP of a request. Every member writes it when it applies the entry.
class SchemaLog {
 public:
  // Call for each definition that has succeeded.
  void note(std::string_view statement);
  void clear() { statements_.clear(); }
  [[nodiscard]] bool empty() const { return statements_.empty(); }

  // The lines for what was noted, if the request has committed a change of the schema.
  [[nodiscard]] std::vector<std::string> lines(command::UserView user, std::uint64_t index) const;

 private:
  std::vector<std::string> statements_;  // their beginnings
};

}  // namespace rqlite::execution
