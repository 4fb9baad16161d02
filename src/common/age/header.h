#pragma once

#include <cstddef>
#include <vector>

#include "common/age/keys.h"
#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite::age {

// The header of a file is text. It has a stanza for each recipient, which wraps the key of the
// file:
//
//   age-encryption.org/v1
//   -> X25519 <the public key of a key pair that is made for this stanza>
//   <the file key, sealed with the secret that this pair shares with the recipient>
//   --- <an HMAC of all up to these dashes, with a key that is derived from the file key>
//
// Values are base64 without padding. Stanzas of other types have other arguments, and bodies of any
// number of lines, all but the last with 64 characters.

inline constexpr std::size_t kFileKeyBytes = 16;

// The last line of a header, and no other, begins with this.
inline constexpr BytesView kMacMark = "---";

Result<Bytes> make_header(const std::vector<Recipient>& recipients, BytesView file_key);

// kInvalid unless `line`, without its line end, is the first line of a supported header.
Status check_version(BytesView line);

// Returns the file key in `header`, which ends with a line feed. kInvalid: the header is malformed
// or altered, or none of `identities` is a recipient.
Result<Bytes> open_header(BytesView header, const std::vector<Identity>& identities);

}  // namespace rqlite::age
