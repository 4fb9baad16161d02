#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace rqlite::auth {

// The user name and password that a client sent, or its JSON Web Token, not yet checked.
struct Login {
  std::string user;
  std::string password;
  std::string token = {};  // if not empty, the others are
};

// Parses the value of an Authorization header: "Basic ", the scheme in any case and one space, then
// user:password in padded base64. The user name ends at the first colon, so only the password may
// contain colons. Any other form, or an empty user name, counts as no login.
std::optional<Login> parse_basic_auth(std::string_view header);

// Parses "Bearer " and a token, as clients of libSQL and MCP send it: user:password, as it is or in
// base64. Any other form counts as no login.
std::optional<Login> parse_bearer_token(std::string_view header);

// Parses "Bearer " and what has the form of a JSON Web Token: a dot, and no colon.
std::optional<Login> parse_web_token(std::string_view header);

// Rewrites a bearer token of user:password as Basic credentials, which every route accepts. Any
// other header stays as it is.
std::string bearer_as_basic(std::string_view header);

// A text that is the same on all nodes, and differs for another name or password.
std::string fingerprint_of(const Login& login);

}  // namespace rqlite::auth
