#pragma once

#include <string>
#include <string_view>

namespace rqlite::auth {

// The work doubles with each step. Above the maximum, one request would keep a thread busy for many
// seconds.
inline constexpr int kBcryptCostMin = 4;
inline constexpr int kBcryptCostMax = 16;

// Whether `text` begins like a bcrypt hash: $2a$, $2b$ or $2y$, two digits and a dollar.
bool begins_like_bcrypt(std::string_view text);

// The cost of `text` if it is a complete bcrypt hash with a cost within the bounds; otherwise 0.
int bcrypt_cost(std::string_view text);

// A hash of this cost that matches no password, to do the same work for users without a hash.
std::string bcrypt_stand_in(int cost);

// Whether `hash` is the hash of `password`. Blocks, for tens of milliseconds at the usual costs. As
// in all implementations, only the first 72 bytes of a password count. Precondition:
// bcrypt_cost(hash).
bool bcrypt_matches(const std::string& hash, std::string_view password);

}  // namespace rqlite::auth
