#include "api/auth/token.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "common/base/base64.h"

namespace rqlite::auth {
namespace {

constexpr std::size_t kCachedMax = 20;

class TokenTest : public ::testing::Test {
 protected:
  static WallTime at(std::int64_t seconds) { return WallTime(std::chrono::seconds(seconds)); }

  [[nodiscard]] std::string signed_token(std::string_view header, std::string_view payload) const {
    const std::string text = encode_base64url(header) + "." + encode_base64url(payload);
    return text + "." + encode_base64url(key_.sign(text));
  }
  [[nodiscard]] std::string_view refusal(const std::string& token, std::int64_t now = 0) const {
    return verifier_.verify(token, at(now)).refusal;
  }

  const PrivateKey key_ = PrivateKey::generate();
  const TokenVerifier verifier_{*PublicKey::parse_all(key_.public_pem()),
                                {.cached_max = kCachedMax}};
};

TEST_F(TokenTest, IssuedTokenHasItsClaims) {
  for (const Claims& claims : {Claims(), Claims{"b\"ob", true, 20, 10, 5}}) {
    EXPECT_EQ(verifier_.verify(issue_token(claims, key_), at(15)).claims, claims);
  }
}

TEST_F(TokenTest, CachedTokenIsValidFromShortlyBeforeNbfUntilBeforeExp) {
  const std::string token = issue_token({.expires = 20, .not_before = 10}, key_);
  EXPECT_EQ(refusal(token, -21), "the token is not valid yet");
  EXPECT_EQ(refusal(token, -20), "");
  EXPECT_EQ(refusal(token, 19), "");
  EXPECT_EQ(refusal(token, 20), "the token has expired");
  EXPECT_EQ(verifier_.cached(), 1u);
}

TEST_F(TokenTest, RefusalNamesTheClaimWithAWrongType) {
  for (const auto& [payload, claim] : {std::pair(R"({"sub":17})", "\"sub\""),
                                       {R"({"exp":"soon"})", "\"exp\""},
                                       {R"({"nbf":true})", "\"nbf\""},
                                       {R"({"a":1})", "\"a\""}}) {
    EXPECT_NE(parse_claims(payload).refusal.find(claim), std::string_view::npos) << payload;
  }
}

TEST_F(TokenTest, TimeOfIssueThatIsNoNumberOfSecondsCountsAsMissing) {
  for (const char* payload : {R"({"iat":"today"})", R"({"iat":1799064000000})"})
    EXPECT_EQ(parse_claims(payload).claims, Claims()) << payload;
}

TEST_F(TokenTest, ExpiryInMillisecondsIsRefused) {
  EXPECT_EQ(refusal(issue_token({.expires = 1'799'064'000'000}, key_)),
            R"(the token's claim "exp" must count seconds, not milliseconds)");
  EXPECT_EQ(refusal(issue_token({.expires = 253'402'300'799}, key_)), "");  // the year 9999
}

TEST_F(TokenTest, VerifierMayRequireASubject) {
  const TokenVerifier strict(*PublicKey::parse_all(key_.public_pem()), {.requires_subject = true});
  EXPECT_FALSE(strict.verify(issue_token({}, key_), at(0)).claims);
  EXPECT_TRUE(strict.verify(issue_token({.subject = "bob"}, key_), at(0)).claims);
}

TEST_F(TokenTest, EveryAlteredOrCutTokenIsRefused) {
  const std::string token = issue_token({.subject = "bob"}, key_);
  ASSERT_EQ(refusal(token), "");
  for (std::size_t i = 0; i < token.size(); i++) {
    std::string altered = token;
    altered[i] = token[i] == 'A' ? 'B' : 'A';
    EXPECT_NE(refusal(altered), "") << i;
    EXPECT_NE(refusal(token.substr(0, i)), "") << i;
  }
  EXPECT_EQ(verifier_.cached(), 1u);
}

TEST_F(TokenTest, AnyKeyOfTheFileMaySign) {
  const PrivateKey other = PrivateKey::generate();
  EXPECT_EQ(refusal(issue_token({}, other)), "the token's signature is not valid");
  const TokenVerifier both(*PublicKey::parse_all(key_.public_pem() + other.public_pem()), {});
  EXPECT_TRUE(both.verify(issue_token({}, key_), at(0)).claims);
  EXPECT_TRUE(both.verify(issue_token({}, other), at(0)).claims);
}

TEST_F(TokenTest, FileWithoutKeysRefusesAllTokens) {
  for (const char* text : {"", "\n", "# the key has leaked\n"}) {
    const TokenVerifier none(*PublicKey::parse_all(text), {});
    EXPECT_EQ(none.verify(issue_token({}, key_), at(0)).refusal,
              "the file of -auth-jwt-key-file has no key");
  }
}

TEST_F(TokenTest, OnlyEdDsaWithoutCriticalHeadersIsAccepted) {
  EXPECT_EQ(refusal(signed_token(R"({"alg":"EdDSA","kid":"1"})", "{}")), "");
  EXPECT_EQ(refusal(signed_token(R"({"alg":"Ed25519"})", "{}")), "");
  for (const char* header :
       {R"({"alg":"none"})", R"({"alg":"HS256"})", R"({"alg":"eddsa"})", R"({"alg":1})", "{}", "[]",
        R"({"alg":"EdDSA","crit":["b64"]})", R"({"alg":"EdDSA","alg":"none"})"}) {
    EXPECT_NE(refusal(signed_token(header, "{}")), "") << header;
  }
}

TEST_F(TokenTest, ClaimsThatCannotBeHonoredAreRefused) {
  for (const char* payload :
       {R"({"p":{"ro":{"ns":["a"]}}})", R"({"id":"db"})", R"({"gid":"g"})", R"({"perm":[]})",
        R"({"aud":"other"})", R"({"cnf":{}})", R"({"a":"roa"})", R"({"a":1})", R"({"exp":"1"})",
        R"({"nbf":[]})", R"({"sub":7})", R"({"sub":null})", R"({"a":"ro","a":"rw"})", "[]", ""}) {
    EXPECT_FALSE(parse_claims(payload).claims) << payload;
  }
  EXPECT_EQ(parse_claims(R"({"p":null,"id":null,"jti":1,"name":"x","exp":9.5})").claims,
            Claims{.expires = 9});
}

TEST_F(TokenTest, LongTokenIsRefused) {
  EXPECT_EQ(refusal(issue_token({.subject = std::string(kTokenBytesMax, 'a')}, key_)),
            "the token is longer than 8 KiB");
}

TEST_F(TokenTest, CacheIsBounded) {
  for (std::int64_t i = 1; i <= std::int64_t{kCachedMax} + 10; i++) {
    ASSERT_EQ(refusal(issue_token({.expires = i}, key_)), "");
  }
  EXPECT_EQ(verifier_.cached(), kCachedMax);
}

}  // namespace
}  // namespace rqlite::auth
