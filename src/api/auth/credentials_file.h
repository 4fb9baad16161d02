#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/auth/permissions.h"
#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"

namespace rqlite::auth {

// One entry of the credentials file.
struct UserEntry {
  std::string user;  // not empty; "*": everyone, even without a login
  // In clear text or as a bcrypt hash. Without one, no password matches.
  std::optional<std::string> password;
  Permissions permissions;
  // What the file grants, but the user does not get because of a mistake.
  std::vector<std::string> withheld = {};
  std::vector<std::string> warnings = {};           // about likely mistakes
  std::optional<std::string> second_password = {};  // also valid, for rotation
  Bytes limits = {};    // of a limited user: an encoded sqlite::UserLimits. Otherwise empty
  Nanos time_limit{0};  // how long a limited user's writes may run; 0: no limit
  // Whether `user` is a prefix and one *. Such an entry is limited, and has no passwords.
  bool is_pattern = false;
  std::optional<WallTime> tokens_issued_after = {};  // earlier tokens are refused
  bool names_permissions = false;                    // also unknown ones, or "limited"
  // Whether even the user's tokens are refused. Such an entry has no passwords or permissions.
  bool is_shut_out = false;

  // Precondition: is_pattern.
  [[nodiscard]] std::string_view prefix() const { return {user.data(), user.size() - 1}; }
};

// Parses a credentials file. Keeps the order of the entries:
//
//   [{"username": "bob", "password": "secret", "perms": ["query", "status"]},
//    {"usernames": "sensor-*", "perms": ["limited"], "tables": {"readings": ["insert"]}}, ...]
//
// Keys are case-insensitive, {} is an empty list, and entries inherit nothing from each other.
//
// No mistake gives a user more than its owner has meant. If it is clear what to withhold, the rest
// of the file takes effect: an empty password matches nothing, an unknown permission allows
// nothing, and a user with two entries, or with one in a second list, is shut out. Any other
// mistake, such as an unknown key, fails the file. The error has a line for each mistake, and never
// contains a password. `warnings` gets those that concern no single entry.
Result<std::vector<UserEntry>> parse_credentials_file(std::string_view text,
                                                      std::vector<std::string>* warnings = nullptr);

}  // namespace rqlite::auth
