#pragma once

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include <memory>
#include <string>

#include "common/base/bytes.h"
#include "common/base/check.h"
#include "common/base/json_text.h"

namespace rqlite::backup {

// A key like those that Google makes for service accounts; one for the process.
inline EVP_PKEY& test_key() {
  static const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(EVP_RSA_gen(2048),
                                                                       &EVP_PKEY_free);
  CHECK(key != nullptr);
  return *key;
}

inline std::string test_key_pem() {
  const std::unique_ptr<BIO, decltype(&BIO_free)> bio(BIO_new(BIO_s_mem()), &BIO_free);
  CHECK(PEM_write_bio_PKCS8PrivateKey(bio.get(), &test_key(), nullptr, nullptr, 0, nullptr,
                                      nullptr) == 1);
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio.get(), &data);
  return {data, static_cast<std::size_t>(size)};
}

// The file of a service account, as far as it is used.
inline Bytes test_account_json() {
  JsonMembers members;
  members.add("type", "service_account");
  members.add("client_email", "me@example.com");
  members.add("private_key", test_key_pem());
  return members.to_json();
}

inline bool is_signed_by_test_key(BytesView text, BytesView signature) {
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(),
                                                                        &EVP_MD_CTX_free);
  const auto bytes = [](BytesView from) {
    return reinterpret_cast<const unsigned char*>(from.data());
  };
  return EVP_DigestVerifyInit(context.get(), nullptr, EVP_sha256(), nullptr, &test_key()) == 1 &&
         EVP_DigestVerify(context.get(), bytes(signature), signature.size(), bytes(text),
                          text.size()) == 1;
}

}  // namespace rqlite::backup
