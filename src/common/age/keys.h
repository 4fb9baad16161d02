#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite::age {

// A public key.
struct Recipient {
  Bytes key;  // of X25519

  // "age1…"
  [[nodiscard]] std::string text() const;
  friend bool operator==(const Recipient&, const Recipient&) = default;
};

// A private key.
struct Identity {
  Bytes key;  // of X25519
  Recipient recipient;

  // Precondition: `secret` has 32 bytes, which may be any.
  static Result<Identity> from_key(Bytes secret);
};

inline constexpr std::size_t kRecipientsMax = 100;

// Whether there is a private key anywhere in `text`, which must then not be shown.
bool contains_identity(std::string_view text);

// Parses one or more public keys that are separated by commas. An error has the position of the
// wrong key, but not its text.
Result<std::vector<Recipient>> parse_recipients(std::string_view list);

// Parses a file as age-keygen writes it: one or more private keys, each on its own line, among
// comments and empty lines. An error has the number of the wrong line, but not its text.
Result<std::vector<Identity>> parse_identities(std::string_view file);

}  // namespace rqlite::age
