#pragma once

#include <openssl/types.h>

#include <array>
#include <memory>

#include "api/auth/login.h"

namespace rqlite::auth {

// Computes the HMAC-SHA-256 of logins under a random key that never leaves the object. So a digest
// reveals nothing about its login, even to an attacker who can try all likely passwords, and all
// digests have the same length. Thread-safe.
class KeyedDigest {
 public:
  using Digest = std::array<unsigned char, 32>;

  KeyedDigest();

  [[nodiscard]] Digest of(const Login& login) const;

  // Compares in constant time.
  static bool equal(const Digest& one, const Digest& other) noexcept;

 private:
  using Context = std::unique_ptr<EVP_MAC_CTX, void (*)(EVP_MAC_CTX*)>;

  // Holds the key. Each digest starts from a copy of this context, which takes a third of the time
  // of looking up the algorithm and setting the key, and avoids the lock of the lookup.
  Context keyed_;
};

}  // namespace rqlite::auth
