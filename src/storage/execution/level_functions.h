#pragma once

#include <cstdint>

#include "storage/command/level.h"
#include "storage/sqlite/connection.h"

namespace rqlite::execution {

// Gives the connection the SQL functions of a cluster level.
inline Status offer_functions_of(std::uint32_t level, sqlite::Connection& connection) {
  connection.let_like_match_blobs(command::like_matches_blobs(level));
  using enum sqlite::AddedFunctions::Set;
  const auto set = command::has_current_user(level)      ? kAll
                   : command::has_added_functions(level) ? kWithoutCurrentUser
                                                         : kNone;
  return sqlite::status_of(connection.offer_added_functions(set), "set up the SQL functions");
}

}  // namespace rqlite::execution
