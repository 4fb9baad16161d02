#include "api/auth/login.h"

#include <openssl/sha.h>

#include "common/base/base64.h"
#include "common/base/text.h"

namespace rqlite::auth {

namespace {

// What follows `scheme` in `header`.
std::optional<std::string_view> after_scheme(std::string_view header, std::string_view scheme) {
  if (!starts_ignoring_case(header, scheme)) return std::nullopt;
  return header.substr(scheme.size());
}

std::optional<Login> login_in(const std::optional<std::string>& pair) {
  if (!pair) return std::nullopt;
  const std::size_t colon = pair->find(':');
  if (colon == std::string::npos || colon == 0) return std::nullopt;
  return Login{pair->substr(0, colon), pair->substr(colon + 1)};
}

}  // namespace

std::optional<Login> parse_basic_auth(std::string_view header) {
  const std::optional<std::string_view> encoded = after_scheme(header, "basic ");
  return encoded ? login_in(decode_base64(*encoded)) : std::nullopt;
}

std::optional<Login> parse_bearer_token(std::string_view header) {
  const std::optional<std::string_view> token = after_scheme(header, "bearer ");
  if (!token) return std::nullopt;
  // Base64 has no colon.
  const bool is_encoded = token->find(':') == std::string_view::npos;
  return login_in(is_encoded ? decode_base64_leniently(*token) : std::string(*token));
}

std::optional<Login> parse_web_token(std::string_view header) {
  const std::optional<std::string_view> token = after_scheme(header, "bearer ");
  if (!token || token->find('.') == std::string_view::npos ||
      token->find(':') != std::string_view::npos) {
    return std::nullopt;
  }
  return Login{"", "", std::string(*token)};
}

std::string bearer_as_basic(std::string_view header) {
  const std::optional<Login> login = parse_bearer_token(header);
  if (!login || parse_web_token(header)) return std::string(header);
  return "Basic " + encode_base64(login->user + ":" + login->password);
}

std::string fingerprint_of(const Login& login) {
  const std::string pair = login.user + ":" + login.password;
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(pair.data()), pair.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

}  // namespace rqlite::auth
