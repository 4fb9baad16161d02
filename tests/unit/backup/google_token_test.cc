#include "services/backup/google_token.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "backup/fake_server.h"
#include "backup/service_account.h"
#include "common/base/base64.h"
#include "fakes/fake_clock.h"
#include "fakes/sim_file_system.h"
#include "services/backup/object_names.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

Bytes decode(std::string text) {
  std::ranges::replace(text, '-', '+');
  std::ranges::replace(text, '_', '/');
  while (text.size() % 4 != 0) text += '=';
  return decode_base64(text).value_or("not base64");
}

const ServiceAccount kAccount{"me@example.com", test_key_pem(), "http://127.0.0.1:1/token"};

TEST(AssertionTest, HasIssuerAndSignature) {
  const Result<std::string> made = make_assertion(kAccount, *parse_time("2026-07-05T12:00:00Z"));
  ASSERT_TRUE(made.ok()) << made.error().text();
  const std::size_t first = made->find('.');
  const std::size_t second = made->find('.', first + 1);
  EXPECT_EQ(decode(made->substr(0, first)), R"({"alg":"RS256","typ":"JWT"})");
  EXPECT_EQ(decode(made->substr(first + 1, second - first - 1)),
            R"({"iss":"me@example.com",)"
            R"("scope":"https://www.googleapis.com/auth/devstorage.read_write",)"
            R"("aud":"http://127.0.0.1:1/token","iat":1783252800,"exp":1783256400})");
  EXPECT_TRUE(is_signed_by_test_key(made->substr(0, second), decode(made->substr(second + 1))));
}

TEST(ServiceAccountTest, IsReadFromItsFile) {
  SimFileSystem files;
  const auto read = [&](BytesView json) {
    EXPECT_TRUE(files.replace_file("/key.json", json).ok());
    return ServiceAccount::read(files, "/key.json");
  };
  const Result<ServiceAccount> account = read(test_account_json());
  ASSERT_TRUE(account.ok()) << account.error().text();
  EXPECT_EQ(account->token_uri, "https://oauth2.googleapis.com/token");
  EXPECT_EQ(read("{}").error().text(), "/key.json: client_email or private_key is missing");
  EXPECT_EQ(read(R"({"client_email":"a","private_key":"b"})").error().text(),
            "/key.json: the private key of the service account cannot be used");
  EXPECT_THAT(ServiceAccount::read(files, "/none").error().text(), HasSubstr("/none"));
}

TEST(GoogleTokenTest, IsKeptUntilShortlyBeforeItsEnd) {
  FakeClock clock;
  FakeServer server([](const FakeServer::Seen&) {
    return FakeServer::response(200, R"({"access_token":"t","expires_in":3599})");
  });
  GoogleToken token([] { return kAccount; }, server.send(), clock);
  EXPECT_EQ(*token.get(), "t");
  clock.advance(57min);
  EXPECT_EQ(*token.get(), "t");
  EXPECT_EQ(server.seen().size(), 1u);
  clock.advance(2min);
  EXPECT_EQ(*token.get(), "t");
  EXPECT_EQ(server.seen().size(), 2u);
  token.forget();
  EXPECT_EQ(*token.get(), "t");
  EXPECT_EQ(server.seen().size(), 3u);
  EXPECT_THAT(server.lines().front(),
              StartsWith("POST http://127.0.0.1:1/token grant_type=urn%3Aietf%3Aparams%3Aoauth%3A"
                         "grant-type%3Ajwt-bearer&assertion="));
}

TEST(GoogleTokenTest, FailureNamesReason) {
  FakeClock clock;
  FakeServer refuses([](const FakeServer::Seen&) { return FakeServer::response(400, "no\n"); });
  EXPECT_EQ(GoogleToken([] { return kAccount; }, refuses.send(), clock).get().error().text(),
            "cannot get an access token: the server answered 400: no");
  FakeServer empty([](const FakeServer::Seen&) { return FakeServer::response(200, "{}"); });
  EXPECT_EQ(GoogleToken([] { return kAccount; }, empty.send(), clock).get().error().text(),
            "cannot read the access token: the response has none");
}

}  // namespace
}  // namespace rqlite::backup
