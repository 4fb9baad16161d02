#pragma once

#include <string>
#include <string_view>

#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::sqlite {

// Decides what a limited user's statement may do, while SQLite compiles it. A denial is
// the error for the client, or an empty string. Whatever they do not know is refused.
// docs/operations/limited-users.md has the rules for users.

// For an action that SQLite or amalgamation/rights.c reports to the authorizer, with its first two
// arguments. `foreign_keys`: whether the connection enforces them.
std::string denial_of_action(const UserLimits& limits, int action, const char* first,
                             const char* second, bool foreign_keys);

// For a statement that has compiled. VACUUM, and a definition that finds nothing to change, report
// no action. From cluster level 5 on, such a CREATE or DROP is allowed.
std::string denial_of_statement(std::string_view sql, bool has_fifth_level);

// From cluster level 5 on, these PRAGMAs are allowed, too. Programs set them when they connect.
// They concern only the user's own session, and remove no check that other clients have.
bool is_harmless_setting(std::string_view pragma, std::string_view value, bool shared_foreign_keys);

}  // namespace rqlite::sqlite
