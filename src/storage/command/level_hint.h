#pragma once

#include <string>
#include <string_view>

namespace rqlite::command {

// Ends each error about a level that is too low. Only the member with the flag knows of a hold.
inline constexpr std::string_view kWhenLevelRises =
    "The level rises once all members run this release or a later one, without -cluster-level-max";

// What a client reads of a statement's error. The members of all releases store the same text, so
// only a response can say why a function is missing.
inline std::string with_level_hint(std::string error) {
  if (error.ends_with("no such function: current_user")) {
    error += " (it needs cluster level 7. " + std::string(kWhenLevelRises) + ")";
  } else if (error.ends_with("no such function: utc_offset")) {
    error += " (only a request that reads may call it, without a transaction or temporary tables)";
  }
  return error;
}

}  // namespace rqlite::command
