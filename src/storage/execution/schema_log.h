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
  // Call for each definition that has succeeded, with the version that it has given the schema.
  void note(std::string_view statement, std::int64_t version);
  void clear() { noted_.clear(); }
  [[nodiscard]] bool empty() const { return noted_.empty(); }

  // The lines for those that are committed, if the schema has `version` after the request.
  [[nodiscard]] std::vector<std::string> lines(command::UserView user, std::uint64_t index,
                                               std::int64_t version) const;

 private:
  struct Noted {
    std::string statement;  // its beginning
    std::int64_t version;
  };
  std::vector<Noted> noted_;  // by rising version
};

}  // namespace rqlite::execution
