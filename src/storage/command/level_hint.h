#pragma once

#include <string>

namespace rqlite::command {

// What a client reads of a statement's error. The members of all releases store the same text, so
// only a response can say that the cluster level is the cause.
inline std::string with_level_hint(std::string error) {
  if (error.ends_with("no such function: current_user")) error += " (it needs cluster level 7)";
  return error;
}

}  // namespace rqlite::command
