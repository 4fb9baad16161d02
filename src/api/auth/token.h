#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "api/auth/ed25519.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"

namespace rqlite::auth {

// What a JSON Web Token (RFC 7519) says. Times are seconds since 1970.
struct Claims {
  std::optional<std::string> subject = std::nullopt;      // "sub"
  bool reads_only = false;                                // "a": "ro"
  std::optional<std::int64_t> expires = std::nullopt;     // "exp"
  std::optional<std::int64_t> not_before = std::nullopt;  // "nbf"
  std::optional<std::int64_t> issued = std::nullopt;      // "iat"

  friend bool operator==(const Claims&, const Claims&) = default;
};

// The claims of a token, or why it is refused.
struct TokenOutcome {
  std::optional<Claims> claims = std::nullopt;
  std::string_view refusal = {};  // a constant
};

inline constexpr std::string_view kTokenNamesNoUser =
    R"(the token must name its user in the claim "sub")";

inline constexpr std::size_t kTokenBytesMax = 8 << 10;

// Reads the JSON payload of a token. Refuses claims that restrict access and are not implemented,
// and ignores all other unknown ones.
TokenOutcome parse_claims(std::string_view json);

// A token in compact form, with the algorithm EdDSA. Precondition: the subject is UTF-8.
std::string issue_token(const Claims& claims, const PrivateKey& key);

// Verifies tokens that any of its keys has signed. A verification takes about 100 microseconds for
// each key, so up to `cached_max` valid signatures are cached, in about 200 bytes each. New keys
// become a new object, with an empty cache.
//
// Threads: any, concurrently.
class TokenVerifier {
 public:
  struct Options {
    bool requires_subject = false;  // -auth-jwt-require-user
    std::size_t cached_max = 200'000;
  };

  TokenVerifier(std::vector<PublicKey> keys, Options options)
      : keys_(std::move(keys)), options_(options) {}

  [[nodiscard]] TokenOutcome verify(std::string_view token, WallTime now) const EXCLUDES(mutex_);
  [[nodiscard]] std::size_t cached() const EXCLUDES(mutex_);

 private:
  using Digest = std::array<unsigned char, 32>;
  struct FirstBytes {
    std::size_t operator()(const Digest& digest) const noexcept {
      std::size_t first = 0;
      std::memcpy(&first, digest.data(), sizeof first);
      return first;
    }
  };

  // All but the times.
  [[nodiscard]] TokenOutcome verify_cached(std::string_view token) const EXCLUDES(mutex_);
  [[nodiscard]] TokenOutcome verify_signed(std::string_view token) const;

  const std::vector<PublicKey> keys_;
  const Options options_;

  mutable Mutex mutex_;
  // By the SHA-256 of the token.
  mutable std::unordered_map<Digest, Claims, FirstBytes> cache_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::auth
