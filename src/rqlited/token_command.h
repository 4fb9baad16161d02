#pragma once

#include <string>
#include <vector>

#include "common/base/clock.h"

namespace rqlite::rqlited {

// `rqlited token keygen` and `rqlited token issue`. `arguments` are those of main(), without the
// program's name.

// The word alone is the path of a data directory, after which a node takes no arguments.
inline bool is_token_command(const std::vector<std::string>& arguments) {
  return arguments.size() > 1 && arguments.front() == "token";
}

// Prints the result or the error, and returns the exit code. Precondition: is_token_command().
int run_token_command(const std::vector<std::string>& arguments, const Clock& clock);

}  // namespace rqlite::rqlited
