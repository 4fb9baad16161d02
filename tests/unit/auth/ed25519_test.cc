#include "api/auth/ed25519.h"

#include <gtest/gtest.h>

#include <string>

#include "common/base/base64.h"

namespace rqlite::auth {
namespace {

// The example of RFC 8037, appendix A.
const std::string kExampleKey = "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo";
constexpr const char* kExampleText = "eyJhbGciOiJFZERTQSJ9.RXhhbXBsZSBvZiBFZDI1NTE5IHNpZ25pbmc";
constexpr const char* kExampleSignature =
    "hgyY0il_MGCjP0JzlnLWG1PPOt7-09PGcvMg3AIbQR6dWbhijcNR4ki4iylGjg5BhVsPt9g7sVvpAr_MuM0KAg";

std::string error_of_keys(const std::string& text) {
  return PublicKey::parse_all(text).status().text();
}

TEST(Ed25519Test, VerifiesTheExampleOfTheStandard) {
  const PublicKey key = PublicKey::parse_all(kExampleKey)->front();
  EXPECT_TRUE(key.verifies(kExampleText, *decode_base64url(kExampleSignature)));
  EXPECT_FALSE(key.verifies("other", *decode_base64url(kExampleSignature)));
  EXPECT_FALSE(key.verifies(kExampleText, ""));
}

TEST(Ed25519Test, FileMayMixBothFormsWithComments) {
  const PrivateKey key = *PrivateKey::parse(PrivateKey::generate().pem());
  const auto keys =
      PublicKey::parse_all("# old\r\n " + kExampleKey + "= \r\n\r\n" + key.public_pem());
  ASSERT_TRUE(keys.ok()) << keys.status().text();
  ASSERT_EQ(keys->size(), 2u);
  EXPECT_TRUE(keys->back().verifies("text", key.sign("text")));
}

TEST(Ed25519Test, ErrorNamesTheLineButNotTheKey) {
  const PrivateKey key = PrivateKey::generate();
  EXPECT_EQ(error_of_keys(key.pem()), "line 1: a private key; the node needs the public one");
  EXPECT_EQ(error_of_keys(kExampleKey + "\nAAAA"),
            "line 2: not an Ed25519 public key in PEM or URL-safe base64");
  EXPECT_EQ(error_of_keys(key.public_pem().substr(0, 40)), "the last PEM block has no end");
  EXPECT_FALSE(PrivateKey::parse(key.public_pem()).ok());
  std::string many;
  for (std::size_t i = 0; i <= PublicKey::kKeysMax; i++) many += kExampleKey + "\n";
  EXPECT_EQ(error_of_keys(many), "more than 16 keys");
}

}  // namespace
}  // namespace rqlite::auth
