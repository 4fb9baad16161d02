#include "api/auth/ed25519.h"

#include <fmt/format.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#include <climits>
#include <optional>

#include "common/base/base64.h"
#include "common/base/check.h"
#include "common/base/text.h"

namespace rqlite::auth {
namespace {

using Bio = std::unique_ptr<BIO, decltype(&BIO_free)>;
using DigestContext = std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)>;

constexpr std::size_t kSignatureBytes = 64;

const unsigned char* unsigned_data(BytesView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

// Takes `key`, which may be null. Returns null unless it is an Ed25519 key.
std::shared_ptr<EVP_PKEY> if_ed25519(EVP_PKEY* key) {
  ERR_clear_error();  // TLS on this thread would take an old error for its own
  std::shared_ptr<EVP_PKEY> owned(key, EVP_PKEY_free);
  return key != nullptr && EVP_PKEY_get_id(key) == EVP_PKEY_ED25519 ? owned : nullptr;
}

// `read` is one of OpenSSL's PEM_read_bio functions.
template <typename Read>
std::shared_ptr<EVP_PKEY> key_in_pem(std::string_view pem, Read read) {
  if (pem.empty() || pem.size() > INT_MAX) return nullptr;
  const Bio bio(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_free);
  CHECK(bio != nullptr);
  // By default, OpenSSL would ask for the password of an encrypted key at the terminal.
  pem_password_cb* no_password = [](char*, int, int, void*) { return -1; };
  return if_ed25519(read(bio.get(), nullptr, no_password, nullptr));
}

std::shared_ptr<EVP_PKEY> key_in_line(std::string_view line) {
  if (line.ends_with('=')) line.remove_suffix(1);
  const std::optional<Bytes> raw = decode_base64url(line);
  if (!raw) return nullptr;
  return if_ed25519(
      EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, unsigned_data(*raw), raw->size()));
}

template <typename Write>
std::string written_pem(Write write) {
  const Bio bio(BIO_new(BIO_s_mem()), BIO_free);
  CHECK(bio != nullptr && write(bio.get()) == 1);
  std::string pem(BIO_ctrl_pending(bio.get()), '\0');
  CHECK(BIO_read(bio.get(), pem.data(), static_cast<int>(pem.size())) > 0);
  return pem;
}

}  // namespace

Result<std::vector<PublicKey>> PublicKey::parse_all(std::string_view text) {
  std::vector<PublicKey> keys;
  std::string block;  // the lines of a PEM block that has not ended yet
  for (std::size_t number = 1; !text.empty(); number++) {
    const std::string_view line = trimmed(take_until(text, '\n'), " \t\r\n");
    if (line.empty() || line.starts_with('#')) continue;
    if (line.ends_with("PRIVATE KEY-----")) {
      return invalid(fmt::format("line {}: a private key; the node needs the public one", number));
    }
    if (!block.empty() || line.starts_with("-----BEGIN ")) {
      block.append(line).append("\n");
      if (!line.starts_with("-----END ")) continue;
    }
    std::shared_ptr<EVP_PKEY> key = block.empty()
                                        ? key_in_line(line)
                                        : key_in_pem(std::exchange(block, {}), PEM_read_bio_PUBKEY);
    if (!key) {
      return invalid(
          fmt::format("line {}: not an Ed25519 public key in PEM or URL-safe base64", number));
    }
    if (keys.size() == kKeysMax) return invalid(fmt::format("more than {} keys", kKeysMax));
    keys.push_back(PublicKey(std::move(key)));
  }
  if (!block.empty()) return invalid("the last PEM block has no end");
  return keys;
}

bool PublicKey::verifies(BytesView message, BytesView signature) const {
  if (signature.size() != kSignatureBytes) return false;
  const DigestContext context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  const bool is_valid =
      context != nullptr &&
      EVP_DigestVerifyInit(context.get(), nullptr, nullptr, nullptr, key_.get()) == 1 &&
      EVP_DigestVerify(context.get(), unsigned_data(signature), signature.size(),
                       unsigned_data(message), message.size()) == 1;
  ERR_clear_error();
  return is_valid;
}

PrivateKey PrivateKey::generate() {
  std::shared_ptr<EVP_PKEY> key = if_ed25519(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"));
  CHECK(key != nullptr);
  return PrivateKey(std::move(key));
}

Result<PrivateKey> PrivateKey::parse(std::string_view pem) {
  std::shared_ptr<EVP_PKEY> key = key_in_pem(pem, PEM_read_bio_PrivateKey);
  if (!key) return invalid("not an unencrypted Ed25519 private key in PEM");
  return PrivateKey(std::move(key));
}

std::string PrivateKey::pem() const {
  return written_pem([this](BIO* bio) {
    return PEM_write_bio_PrivateKey(bio, key_.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
}

std::string PrivateKey::public_pem() const {
  return written_pem([this](BIO* bio) { return PEM_write_bio_PUBKEY(bio, key_.get()); });
}

Bytes PrivateKey::sign(BytesView message) const {
  const DigestContext context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  Bytes signature(kSignatureBytes, '\0');
  std::size_t size = signature.size();
  CHECK(context != nullptr &&
        EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key_.get()) == 1);
  CHECK(EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                       unsigned_data(message), message.size()) == 1);
  return signature;
}

}  // namespace rqlite::auth
