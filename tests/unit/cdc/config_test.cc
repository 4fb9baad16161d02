#include "services/cdc/config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fakes/sim_file_system.h"

namespace rqlite::cdc {
namespace {

TEST(ConfigTest, ALoginFollowsRedirectsOnlyToTheSameServer) {
  const std::string from = "http://u:p@hook:80/a";
  EXPECT_EQ(redirected_endpoint(from, "http://HOOK:80/b?c=1"), "http://u:p@HOOK:80/b?c=1");
  EXPECT_EQ(redirected_endpoint(from, "http://other:80/a"), "http://other:80/a");
  EXPECT_EQ(redirected_endpoint(from, "http://hook:81/a"), "http://hook:81/a");
  EXPECT_EQ(redirected_endpoint(from, "https://hook:80/a"), "https://hook:80/a");
  EXPECT_EQ(redirected_endpoint(from, "http://v:q@hook:80/a"), "http://v:q@hook:80/a");
  EXPECT_EQ(redirected_endpoint("http://hook/a", "http://hook/b"), "http://hook/b");
}

Result<Config> with_headers(const std::string& headers,
                            const std::string& endpoint = "http://hook/a") {
  SimFileSystem files;
  const std::string json = R"({"endpoint": ")" + endpoint + R"(", "headers": )" + headers + "}";
  EXPECT_TRUE(files.replace_file("/cdc.json", json).ok());
  return read_config("/cdc.json", files);
}

TEST(ConfigTest, HeadersGoOnlyToTheServerOfTheEndpoint) {
  const Config config = *with_headers(R"(["X-Key:  a:b "])", "http://u:p@hook/a");
  const curl::Headers own = {{"Content-Type", "application/json"}};
  EXPECT_EQ(headers_for("http://HOOK/b", config), (curl::Headers{{"X-Key", "a:b"}, own[0]}));
  for (const char* url :
       {"http://other/a", "http://hook:81/a", "http://hook@other/a", "https://hook/a"}) {
    EXPECT_EQ(headers_for(url, config), own) << url;
  }
}

TEST(ConfigTest, WrongHeadersAreRefusedWithoutTheirValues) {
  const std::pair<Result<Config>, std::string> cases[] = {
      {with_headers(R"(["A: hidden\r\nB: c"])"), "header 1: it has a line break"},
      {with_headers(R"(["A: hidden\n"])"), "line break"},
      {with_headers(R"(["A: hidden\u0000"])"), "control character"},
      {with_headers(R"(["A: b", "Bearer hidden"])"), "header 2: it does not have the form"},
      {with_headers(R"(["Bearer hidden:x"])"), "does not have the form"},
      {with_headers(R"(["hidden: "])"), "no value"},
      {with_headers(R"(["content-length: hidden"])"), "Content-Length is reserved"},
      {with_headers(R"(["A: hidden", "a: hidden"])"), "same name"},
      {with_headers(R"({"A": "hidden"})"), "not a list of strings"},
      {with_headers(R"([hidden])"), "invalid JSON"},
      {with_headers(R"(["Authorization: hidden"])", "http://u:p@hook"), "endpoint has credentials"},
      {with_headers(R"(["A: hidden"])", "stdout"), "need a URL"}};
  for (const auto& [outcome, error] : cases) {
    EXPECT_THAT(outcome.status().text(), ::testing::HasSubstr(error));
    EXPECT_THAT(outcome.status().text(), ::testing::Not(::testing::HasSubstr("hidden")));
  }
}

}  // namespace
}  // namespace rqlite::cdc
