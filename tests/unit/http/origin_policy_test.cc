#include "api/http/origin_policy.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "fakes/fake_headers.h"

namespace rqlite::http {
namespace {

using Fields = std::vector<std::pair<std::string, std::string>>;

constexpr const char* kPage = "https://app.example";

// Why a request with these fields is refused; empty if it is allowed.
std::string refusal(const std::string& allowed, Fields fields, const char* method = "POST") {
  FakeHeaders headers;
  headers.fields = std::move(fields);
  net::Request request;
  request.method = method;
  request.headers = &headers;
  return OriginPolicy(allowed).refusal(request).value_or("");
}

bool passes(Fields fields, const char* method = "POST") {
  return refusal("", std::move(fields), method).empty();
}

TEST(OriginPolicyTest, RequestsWithoutBrowserHeadersPass) {
  EXPECT_TRUE(passes({}));
  EXPECT_TRUE(passes({{"Host", "db:4001"}}));
  EXPECT_TRUE(passes({{"Host", "db:4001"}, {"Sec-Fetch-Mode", "cors"}}));  // as Node.js sends it
}

TEST(OriginPolicyTest, ABrowserSaysWhichSiteAPageIsOf) {
  for (const char* method : {"GET", "POST", "DELETE"}) {
    EXPECT_TRUE(passes({{"Sec-Fetch-Site", "same-origin"}}, method));
    EXPECT_TRUE(passes({{"Sec-Fetch-Site", "none"}}, method));
    EXPECT_FALSE(passes({{"Sec-Fetch-Site", "cross-site"}}, method));
    EXPECT_FALSE(passes({{"Sec-Fetch-Site", "same-site"}}, method));
    EXPECT_FALSE(passes({{"Sec-Fetch-Site", "same-origin"}, {"Sec-Fetch-Site", "cross-site"}}));
  }
  // Behind a proxy, Host may differ, but Sec-Fetch-Site decides.
  EXPECT_TRUE(passes({{"Sec-Fetch-Site", "same-origin"}, {"Origin", kPage}, {"Host", "db:4001"}}));
}

TEST(OriginPolicyTest, ALinkMayBeFollowedButNotEmbedded) {
  const auto visit = [](const char* mode, const char* dest, const char* method) {
    return passes(
        {{"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Mode", mode}, {"Sec-Fetch-Dest", dest}},
        method);
  };
  EXPECT_TRUE(visit("navigate", "document", "GET"));
  EXPECT_FALSE(visit("navigate", "document", "POST"));  // a form
  EXPECT_FALSE(visit("navigate", "iframe", "GET"));
  EXPECT_FALSE(visit("no-cors", "image", "GET"));
  EXPECT_FALSE(visit("no-cors", "script", "GET"));
}

TEST(OriginPolicyTest, OriginMustEqualHostWithoutFetchMetadata) {
  const auto from = [](const char* origin, const char* host) {
    return passes({{"Origin", origin}, {"Host", host}});
  };
  EXPECT_TRUE(from("http://db:4001", "db:4001"));
  EXPECT_TRUE(from("http://DB.example:4001", "db.EXAMPLE:4001"));
  EXPECT_TRUE(from("http://[::1]:4001", "[::1]:4001"));
  EXPECT_TRUE(from("http://db", "db:80"));
  EXPECT_TRUE(from("https://db", "db:443"));
  EXPECT_TRUE(from("https://db:443", "db"));
  EXPECT_FALSE(from("http://db:4002", "db:4001"));
  EXPECT_FALSE(from("http://db", "db:443"));
  EXPECT_FALSE(from("http://db", "db:4001"));
  EXPECT_FALSE(from("http://evil.example", "db:4001"));
  EXPECT_FALSE(from("http://db:4001.evil.example", "db:4001"));
  EXPECT_FALSE(from("null", "null"));
  EXPECT_FALSE(from("", ""));
  EXPECT_FALSE(passes({{"Origin", "http://db"}}));
  EXPECT_FALSE(passes({{"Origin", "http://db"}, {"Origin", kPage}, {"Host", "db"}}));
}

TEST(OriginPolicyTest, AProxyTellsWhichHostTheBrowserAsked) {
  const auto through = [](const char* forwarded) {
    return passes({{"Origin", kPage}, {"Host", "10.0.0.1:4001"}, {"X-Forwarded-Host", forwarded}});
  };
  EXPECT_TRUE(through("app.example"));
  EXPECT_TRUE(through("app.example, inner.example"));
  EXPECT_FALSE(through("inner.example, app.example"));
}

TEST(OriginPolicyTest, PagesOfTheAllowedOriginPass) {
  const Fields fields = {{"Sec-Fetch-Site", "cross-site"}, {"Origin", kPage}, {"Host", "db"}};
  EXPECT_EQ(refusal(kPage, fields), "");
  EXPECT_EQ(refusal("*", fields), "");
  EXPECT_EQ(refusal("*", {{"Sec-Fetch-Site", "cross-site"}}, "GET"), "");
  EXPECT_NE(refusal("https://other.example", fields), "");
  EXPECT_EQ(refusal("null", {{"Origin", "null"}, {"Host", "db"}}), "");
}

TEST(OriginPolicyTest, BrowsersMayAskWhatIsAllowed) {
  EXPECT_TRUE(passes({{"Sec-Fetch-Site", "cross-site"}, {"Origin", kPage}}, "OPTIONS"));
}

TEST(OriginPolicyTest, TheClientHearsWhatToChange) {
  EXPECT_EQ(refusal("", {{"Origin", kPage}, {"Host", "db:4001"}}),
            "a web page of https://app.example sent this request to db:4001, and "
            "-http-allow-origin does not allow that");
  EXPECT_EQ(
      refusal("", {{"Sec-Fetch-Site", "cross-site"}}, "GET"),
      "a web page of another origin sent this request, and -http-allow-origin does not allow that");
}

TEST(OriginPolicyTest, EachOriginOfAListIsAllowed) {
  const std::string list = "https://a.example, http://localhost:3000";
  EXPECT_EQ(refusal(list, {{"Origin", "https://a.example"}}), "");
  EXPECT_EQ(refusal(list, {{"Origin", "http://localhost:3000"}}), "");
  EXPECT_NE(refusal(list, {{"Origin", "http://localhost"}}), "");
  EXPECT_NE(refusal(list, {{"Origin", list}}), "");
}

TEST(OriginPolicyTest, AListHasOnlyOrigins) {
  for (const char* value : {"", "*", "anything", "https://a.example, http://[::1]:3000"}) {
    EXPECT_TRUE(check_origins(value).ok()) << value;
  }
  for (const std::string part :
       {"", "*", "null", "b.example", "https://", "https://b.example/", "https://*.example"}) {
    EXPECT_FALSE(check_origins("https://a.example," + part).ok()) << part;
    EXPECT_EQ(origins_in("https://a.example," + part),
              std::vector<std::string>{"https://a.example"});
  }
}

// At a node that has neither users nor TLS.
bool is_refused(const char* host, Fields fields, const char* method = "GET",
                const char* path = "/db/backup") {
  FakeHeaders headers;
  headers.fields = std::move(fields);
  headers.fields.emplace_back("Host", host);
  net::Request request;
  request.method = method;
  request.path = path;
  request.headers = &headers;
  return OriginPolicy("http://app:3000", "DB1:4001, proxy.example,").refusal(request).has_value();
}

TEST(OriginPolicyTest, OpenNodeRefusesBrowsersThatUseUnknownNamesAtAnyPort) {
  const Fields browser{{"User-Agent", "Mozilla/5.0"}};
  for (const char* host : {"evil.example:4001", "evil.example:4003", "evil.example",
                           "evil_.example:x", "127.0.0.1.example:4001", "localhost.example:4001"}) {
    EXPECT_TRUE(is_refused(host, browser)) << host;
  }
  for (const char* host : {"localhost:4003", "a.localhost:4001", "10.0.0.1:4001", "[::1]:4001",
                           "[::1]", "db1:80", "app:4001", "proxy.example", "Proxy.example:8080"}) {
    EXPECT_FALSE(is_refused(host, browser)) << host;
  }
  EXPECT_TRUE(is_refused("db", {{"Accept-Language", "*"}}));
  EXPECT_TRUE(is_refused("db", {{"Origin", "http://db"}}, "POST"));
}

TEST(OriginPolicyTest, ProgramsAndHealthChecksMayUseAnyName) {
  EXPECT_FALSE(is_refused("db", {{"User-Agent", "curl/8"}}));
  EXPECT_FALSE(is_refused("db", {{"User-Agent", "Mozilla/5.0 PowerShell/7.4"}}));
  EXPECT_FALSE(
      is_refused("db", {{"Accept-Language", "*"}, {"Sec-Fetch-Mode", "cors"}}));  // Node.js
  EXPECT_FALSE(
      is_refused("db", {{"Accept-Language", "*"}, {"Accept-Encoding", "gzip,br"}}));  // Deno
  EXPECT_FALSE(is_refused("db", {{"Accept-Language", "*"}, {"User-Agent", "Mozilla/5.0"}}, "POST"));
  EXPECT_FALSE(is_refused("db", {{"User-Agent", "Mozilla/5.0"}}, "GET", "/readyz"));
}

TEST(OriginPolicyTest, BrowserMayUseAnyNameThroughAProxyWithTls) {
  EXPECT_FALSE(
      is_refused("db", {{"Origin", "https://db"}, {"Sec-Fetch-Site", "same-origin"}}, "POST"));
  EXPECT_FALSE(is_refused("db", {{"Origin", "https://db"}, {"Upgrade", "websocket"}}));
}

TEST(OriginPolicyTest, StarMarksThePagesThatWouldOtherwiseBeRefused) {
  const auto is_any_page = [](const char* allowed, const char* origin, const char* host) {
    FakeHeaders headers;
    headers.fields = {{"Origin", origin}, {"Host", host}};
    net::Request request;
    request.method = "POST";
    request.headers = &headers;
    return OriginPolicy(allowed, "db").is_of_any_page(request);
  };
  EXPECT_TRUE(is_any_page("*", kPage, "db"));
  EXPECT_TRUE(is_any_page("*", "http://rebound.example", "rebound.example"));
  EXPECT_FALSE(is_any_page("*", "http://db", "db"));
  EXPECT_FALSE(is_any_page(kPage, kPage, "db"));
}

TEST(OriginPolicyTest, AListOfHostsHasOnlyNames) {
  for (const char* value : {"", "db", "db.example.com:8080, other"}) {
    EXPECT_TRUE(check_hosts(value).ok()) << value;
  }
  for (const char* value : {"*", "*.example", "https://db", "db/", "db,,other", "db other"}) {
    EXPECT_FALSE(check_hosts(value).ok()) << value;
  }
}

}  // namespace
}  // namespace rqlite::http
