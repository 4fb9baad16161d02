#include "common/age/keys.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/age/bech32.h"
#include "common/base/text.h"

namespace rqlite::age {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// A pair that age-keygen made for this test.
constexpr const char* kPublic = "age1f68n3fd44un9ts3dn955t8rzurvfpuwctf6xew2rwkl3zyngfc6sfhttc9";
constexpr const char* kPrivate =
    "AGE-SECRET-KEY-149V5HT9QZFZ357VSVJGZ4N5G56V66SU72307WV94HK55TAYLXW9QY5K0QP";

std::string recipients_error(const std::string& list) {
  return parse_recipients(list).status().text();
}
std::string identities_error(const std::string& file) {
  return parse_identities(file).status().text();
}

TEST(KeysTest, PrivateKeyHasThePublicKeyThatAgeKeygenPrints) {
  EXPECT_EQ(parse_identities(kPrivate)->front().recipient.text(), kPublic);
  EXPECT_EQ(parse_identities(kPrivate)->front().recipient, parse_recipients(kPublic)->front());
}

TEST(KeysTest, ListMayHaveBlanksAndDuplicates) {
  const std::string other = Identity::from_key(Bytes(32, 'x'))->recipient.text();
  EXPECT_EQ(parse_recipients(std::string(kPublic) + " , " + other + "," + kPublic + "\n")->size(),
            2u);
}

TEST(KeysTest, EachMistypedOrMissingCharacterIsNoticed) {
  const std::string right = kPublic;
  for (std::size_t at = 4; at < right.size(); at++) {
    for (const char c : {'q', 'p', 'b', '1', 'Q'}) {
      std::string wrong = right;
      wrong[at] = c;
      if (wrong == right) continue;
      EXPECT_THAT(recipients_error(wrong), HasSubstr("mistyped")) << wrong;
    }
    EXPECT_THAT(recipients_error(right.substr(0, at)), HasSubstr("mistyped"));
  }
}

TEST(KeysTest, WrongRecipientGetsItsPositionAndReason) {
  EXPECT_THAT(recipients_error(std::string(kPublic) + ","),
              StartsWith("key 2: it is not a public key"));
  EXPECT_THAT(recipients_error("ssh-ed25519 AAAA"), HasSubstr("only X25519"));
  EXPECT_THAT(recipients_error(encode_bech32("age1yubikey", Bytes(33, 'x'))),
              HasSubstr("only X25519"));
  EXPECT_THAT(recipients_error(encode_bech32("age", Bytes(31, 'x'))), HasSubstr("only X25519"));
  EXPECT_THAT(recipients_error(encode_bech32("age", Bytes(32, '\0'))), HasSubstr("not a valid"));
  EXPECT_EQ(recipients_error(std::string(kRecipientsMax, ',')), "there are more than 100 keys");
}

TEST(KeysTest, PrivateKeyIsNoRecipientAndIsNotShown) {
  for (const std::string& text :
       {std::string(kPrivate), to_lower(kPrivate), "# key\n" + std::string(kPrivate)}) {
    EXPECT_THAT(recipients_error(text), StartsWith("key 1: it is a private key"));
    EXPECT_THAT(recipients_error(text), Not(HasSubstr(text.substr(30))));
  }
}

TEST(KeysTest, IdentityFileMayHaveCommentsAndCrLf) {
  const std::string line = std::string(kPrivate) + " \r\n";
  EXPECT_EQ(parse_identities("# created: today\r\n\r\n" + line + line)->size(), 2u);
}

TEST(KeysTest, WrongIdentityFileGetsItsLineAndReason) {
  EXPECT_EQ(identities_error("# nothing\n"), "it has no private key");
  EXPECT_EQ(identities_error("#\n" + std::string(kPublic)),
            "line 2: it is a public key, not a private one");
  EXPECT_EQ(identities_error(std::string(kPrivate).substr(0, 60)),
            "line 1: it is mistyped or incomplete: its checksum does not match");
  EXPECT_THAT(identities_error("AGE-PLUGIN-YUBIKEY-1QQ"), HasSubstr("only X25519"));
  EXPECT_THAT(identities_error("age-encryption.org/v1\n-> scrypt"), HasSubstr("itself encrypted"));
}

}  // namespace
}  // namespace rqlite::age
