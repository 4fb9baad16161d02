#pragma once

#include <string>

namespace rqlite::command {

// What a client reads of a statement's error. The members of all releases store the same text, so
// only a response can say why a function is missing.
inline std::string with_hint(std::string error) {
  if (error.ends_with("no such function: utc_offset")) {
    error += " (only a request that reads may call it, without a transaction or temporary tables)";
  }
  return error;
}

}  // namespace rqlite::command
