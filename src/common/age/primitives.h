#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite::age {

// The cryptography of the format, from OpenSSL. kFailed: OpenSSL does not offer it, as in FIPS
// mode.

inline constexpr std::size_t kKeyBytes = 32;  // of X25519 and of ChaCha20
inline constexpr std::size_t kNonceBytes = 12;
inline constexpr std::size_t kTagBytes = 16;

Result<Bytes> secret_random_bytes(std::size_t size);

Result<Bytes> x25519_public_key(BytesView private_key);
// Nullopt if `public_key` is a point of low order, which would give a secret that everyone knows.
std::optional<Bytes> x25519_shared_secret(BytesView private_key, BytesView public_key);

Bytes hmac_sha256(BytesView key, BytesView message);
// A key of kKeyBytes.
Bytes hkdf_sha256(BytesView secret, BytesView salt, std::string_view info);
// Takes the same time wherever the two differ.
bool is_same_secret(BytesView a, BytesView b);

// ChaCha20-Poly1305. Appends the ciphertext and its tag to `to`.
Status seal(BytesView key, BytesView nonce, BytesView plain, Bytes& to);
// Replaces `plain`. Returns false if `sealed` is not authentic; `plain` must then not be used.
bool unseal(BytesView key, BytesView nonce, BytesView sealed, Bytes& plain);

}  // namespace rqlite::age
