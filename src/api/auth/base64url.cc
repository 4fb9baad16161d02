#include "api/auth/base64url.h"

#include <algorithm>

#include "common/base/base64.h"

namespace rqlite::auth {

std::string encode_base64url(BytesView bytes) {
  Bytes text;
  append_base64(text, bytes);
  std::erase(text, '=');
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

std::optional<Bytes> decode_base64url(std::string_view text) {
  if (text.find_first_of("+/=") != std::string_view::npos) return std::nullopt;
  std::string standard(text);
  std::ranges::replace(standard, '-', '+');
  std::ranges::replace(standard, '_', '/');
  return decode_base64_leniently(standard);
}

}  // namespace rqlite::auth
