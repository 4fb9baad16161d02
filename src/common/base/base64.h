#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/base/bytes.h"

namespace rqlite {

// Appends `bytes` as base64, with the standard alphabet and padding.
void append_base64(Bytes& to, BytesView bytes);
std::string encode_base64(BytesView bytes);

// Decodes `text`, which must be in canonical form: padded, without white space, and with zeros in
// the unused bits.
std::optional<Bytes> decode_base64(std::string_view text);

// The same, but the padding may be missing.
std::optional<Bytes> decode_base64_leniently(std::string_view text);

// Base64 with the URL-safe alphabet and without padding (RFC 7515). Only the canonical form is
// decoded.
std::string encode_base64url(BytesView bytes);
std::optional<Bytes> decode_base64url(std::string_view text);

}  // namespace rqlite
