#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/base/bytes.h"

namespace rqlite::auth {

// Base64 with the URL-safe alphabet and without padding (RFC 7515). Only the canonical form is
// decoded.
std::string encode_base64url(BytesView bytes);
std::optional<Bytes> decode_base64url(std::string_view text);

}  // namespace rqlite::auth
