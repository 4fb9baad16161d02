#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/base/bytes.h"

namespace rqlite::age {

// Bech32 (BIP 173) without its limit on the length: a prefix, "1", the data in digits of five bits,
// and a checksum of six digits.

// `prefix` is in lower case, and so is the result.
std::string encode_bech32(std::string_view prefix, BytesView data);

// The data of `text`, which may be in upper case; nullopt unless it is valid and has `prefix`.
std::optional<Bytes> decode_bech32(std::string_view prefix, std::string_view text);

}  // namespace rqlite::age
