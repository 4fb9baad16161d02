#pragma once

#include <string>

#include "storage/command/request.h"

namespace rqlite::history {

// Selects writes by their sender.
struct Author {
  std::string user;  // empty: clients without a name
  // Only through MCP. That tells a coding agent from an application with the same name, or none.
  bool is_tool = false;

  [[nodiscard]] bool has_sent(const command::RequestReader& request) const {
    return request.user().name == user && (!is_tool || request.flags().is_of_tool);
  }

  friend bool operator==(const Author&, const Author&) = default;
};

}  // namespace rqlite::history
