#include "common/age/primitives.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <memory>
#include <string>

#include "common/base/check.h"

namespace rqlite::age {
namespace {

struct FreeOpenSsl {
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  void operator()(EVP_PKEY_CTX* context) const { EVP_PKEY_CTX_free(context); }
  void operator()(EVP_CIPHER_CTX* context) const { EVP_CIPHER_CTX_free(context); }
};
template <typename T>
using Owned = std::unique_ptr<T, FreeOpenSsl>;

const unsigned char* readable(BytesView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}
unsigned char* writable(Bytes& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }

// TLS on the same thread would take an error that stays in OpenSSL's queue for its own.
Status not_offered(const std::string& what) {
  ERR_clear_error();
  return {Code::kFailed, "the OpenSSL of this system does not offer " + what};
}

Owned<EVP_PKEY> x25519_key(BytesView private_key) {
  CHECK(private_key.size() == kKeyBytes);
  return Owned<EVP_PKEY>(
      EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, readable(private_key), kKeyBytes));
}

// Passes `input` through ChaCha20-Poly1305 to `output`. Writes `tag` if `encrypts`, and otherwise
// checks it.
bool run_cipher(bool encrypts, BytesView key, BytesView nonce, BytesView input,
                unsigned char* output, unsigned char* tag) {
  CHECK(key.size() == kKeyBytes && nonce.size() == kNonceBytes);
  const Owned<EVP_CIPHER_CTX> owned(EVP_CIPHER_CTX_new());
  EVP_CIPHER_CTX* const context = owned.get();
  int size = 0;
  return context != nullptr &&
         EVP_CipherInit_ex(context, EVP_chacha20_poly1305(), nullptr, readable(key),
                           readable(nonce), encrypts ? 1 : 0) == 1 &&
         (encrypts || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag) == 1) &&
         (input.empty() || EVP_CipherUpdate(context, output, &size, readable(input),
                                            static_cast<int>(input.size())) == 1) &&
         EVP_CipherFinal_ex(context, output + size, &size) == 1 &&
         (!encrypts || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, kTagBytes, tag) == 1);
}

}  // namespace

Result<Bytes> secret_random_bytes(std::size_t size) {
  Bytes bytes(size, '\0');
  if (RAND_priv_bytes(writable(bytes), static_cast<int>(size)) != 1) {
    return not_offered("random numbers");
  }
  return bytes;
}

Result<Bytes> x25519_public_key(BytesView private_key) {
  const Owned<EVP_PKEY> key = x25519_key(private_key);
  Bytes public_key(kKeyBytes, '\0');
  std::size_t size = kKeyBytes;
  if (!key || EVP_PKEY_get_raw_public_key(key.get(), writable(public_key), &size) != 1) {
    return not_offered("X25519");
  }
  return public_key;
}

std::optional<Bytes> x25519_shared_secret(BytesView private_key, BytesView public_key) {
  CHECK(public_key.size() == kKeyBytes);
  const Owned<EVP_PKEY> own = x25519_key(private_key);
  const Owned<EVP_PKEY> peer(
      EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nullptr, readable(public_key), kKeyBytes));
  const Owned<EVP_PKEY_CTX> context(own && peer ? EVP_PKEY_CTX_new(own.get(), nullptr) : nullptr);
  Bytes secret(kKeyBytes, '\0');
  std::size_t size = kKeyBytes;
  // OpenSSL refuses to derive a secret of zeros.
  if (context && EVP_PKEY_derive_init(context.get()) == 1 &&
      EVP_PKEY_derive_set_peer(context.get(), peer.get()) == 1 &&
      EVP_PKEY_derive(context.get(), writable(secret), &size) == 1) {
    return secret;
  }
  ERR_clear_error();
  return std::nullopt;
}

Bytes hmac_sha256(BytesView key, BytesView message) {
  Bytes mac(kKeyBytes, '\0');
  // A null pointer would not mean an empty key. Fails only when out of memory.
  CHECK(HMAC(EVP_sha256(), key.empty() ? "" : key.data(), static_cast<int>(key.size()),
             readable(message), message.size(), writable(mac), nullptr) != nullptr);
  return mac;
}

// RFC 5869: extract, then expand to one block.
Bytes hkdf_sha256(BytesView secret, BytesView salt, std::string_view info) {
  return hmac_sha256(hmac_sha256(salt, secret), Bytes(info) + '\x01');
}

bool is_same_secret(BytesView a, BytesView b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

Status seal(BytesView key, BytesView nonce, BytesView plain, Bytes& to) {
  const std::size_t start = to.size();
  to.resize(start + plain.size() + kTagBytes);
  unsigned char* const output = writable(to) + start;
  if (run_cipher(true, key, nonce, plain, output, output + plain.size())) return {};
  to.resize(start);
  return not_offered("ChaCha20-Poly1305");
}

bool unseal(BytesView key, BytesView nonce, BytesView sealed, Bytes& plain) {
  if (sealed.size() < kTagBytes) return false;
  plain.resize(sealed.size() - kTagBytes);
  Bytes tag(sealed.substr(plain.size()));
  const bool is_authentic =
      run_cipher(false, key, nonce, sealed.substr(0, plain.size()), writable(plain), writable(tag));
  if (!is_authentic) ERR_clear_error();
  return is_authentic;
}

}  // namespace rqlite::age
