#pragma once

#include <openssl/types.h>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite::auth {

// Ed25519 keys. They are immutable, and so thread-safe. Errors never quote the text of a key.

class PublicKey {
 public:
  // An invalid token is tried with each key.
  static constexpr std::size_t kKeysMax = 16;

  // Reads a file of keys, which may have none. Each is a PEM block "PUBLIC KEY", or a line with its
  // 32 bytes in URL-safe base64. Skips empty lines, and those that begin with #.
  static Result<std::vector<PublicKey>> parse_all(std::string_view text);

  [[nodiscard]] bool verifies(BytesView message, BytesView signature) const;

 private:
  explicit PublicKey(std::shared_ptr<EVP_PKEY> key) : key_(std::move(key)) {}

  std::shared_ptr<EVP_PKEY> key_;
};

class PrivateKey {
 public:
  static PrivateKey generate();
  // Reads an unencrypted PEM block "PRIVATE KEY".
  static Result<PrivateKey> parse(std::string_view pem);

  [[nodiscard]] std::string pem() const;
  [[nodiscard]] std::string public_pem() const;
  [[nodiscard]] Bytes sign(BytesView message) const;

 private:
  explicit PrivateKey(std::shared_ptr<EVP_PKEY> key) : key_(std::move(key)) {}

  std::shared_ptr<EVP_PKEY> key_;
};

}  // namespace rqlite::auth
