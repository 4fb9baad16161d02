#pragma once

#include <optional>
#include <string_view>

#include "common/base/bytes.h"

namespace rqlite {

// Appends `bytes` as base64, with the standard alphabet and padding.
void append_base64(Bytes& to, BytesView bytes);

// Decodes `text`, which must be in canonical form: padded, without white space, and with zeros in
// the unused bits.
std::optional<Bytes> decode_base64(std::string_view text);

// The same, but the padding may be missing.
std::optional<Bytes> decode_base64_leniently(std::string_view text);

}  // namespace rqlite
