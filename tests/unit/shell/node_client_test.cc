#include "tools/shell/node_client.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fakes/captured_log.h"
#include "shell/fake_http_sender.h"

namespace rqlite::shell {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::IsEmpty;

class NodeClientTest : public ::testing::Test {
 protected:
  static NodeClient::Options two_hosts() { return {.hosts = {"a:1", "b:2"}, .login = "me:pw"}; }

  CapturedLog log_;
  FakeHttpSender sender_;
  NodeClient client_{sender_, two_hosts()};
};

TEST_F(NodeClientTest, AsksTheFirstHostWithLoginAndTimeout) {
  EXPECT_EQ(client_.send({.url = "status"})->status, 200);
  EXPECT_THAT(sender_.take_requests(), ElementsAre("GET http://a:1/status "));
  EXPECT_EQ(sender_.last.login, "me:pw");
  EXPECT_EQ(sender_.last.timeout, std::chrono::seconds(30));
  EXPECT_THAT(sender_.last.headers, IsEmpty());
}

TEST_F(NodeClientTest, AFollowerGetsATimeoutThatIsLongerThanItsOwn) {
  for (const int seconds : {5, 90, 0}) {
    NodeClient client(sender_, {.hosts = {"a:1"}, .timeout = std::chrono::seconds(seconds)});
    EXPECT_TRUE(client.send_statements({.url = "db/request"}).ok());
  }
  EXPECT_THAT(sender_.take_requests(),
              ElementsAre("GET http://a:1/db/request ", "GET http://a:1/db/request?timeout=90s ",
                          "GET http://a:1/db/request?timeout=31556952s "));
}

TEST_F(NodeClientTest, KeepsUsingHostThatAnswers) {
  sender_.dead_hosts = {"a:1"};
  EXPECT_TRUE(client_.send({.url = "status"}).ok());
  EXPECT_EQ(client_.host(), "b:2");
  EXPECT_THAT(log_.lines(),
              ElementsAre("host 'a:1' is unavailable, retrying with the next available host: "
                          "connection refused"));
  sender_.take_requests();
  EXPECT_TRUE(client_.send({.url = "nodes"}).ok());
  EXPECT_THAT(sender_.take_requests(), ElementsAre("GET http://b:2/nodes "));
}

TEST_F(NodeClientTest, ARepeatedWriteCarriesTheSameKey) {
  sender_.dead_hosts = {"a:1"};
  EXPECT_TRUE(client_.send({.method = "POST", .url = "db/execute", .body = "[]"}).ok());
  ASSERT_EQ(sender_.keys.size(), 2u);
  EXPECT_EQ(sender_.keys[0], sender_.keys[1]);
  EXPECT_FALSE(sender_.keys[0].empty());
}

TEST_F(NodeClientTest, ErrorsOfAServerAreResponses) {
  sender_.respond(503, "leader not found");
  EXPECT_EQ(client_.send({.url = "status"})->status, 503);
  EXPECT_EQ(client_.host(), "a:1");
}

TEST_F(NodeClientTest, SaysWhyNoHostAnswers) {
  sender_.dead_hosts = {"a:1", "b:2"};
  const Result<curl::Response> response = client_.send({.url = "status"});
  EXPECT_EQ(response.status(),
            Status(Code::kUnavailable, "no host available to perform the request"));
  EXPECT_EQ(log_.lines().back(), "none of the available hosts are responsive");
}

TEST_F(NodeClientTest, SaysHowToTrustACertificate) {
  sender_.dead_hosts = {"a:1", "b:2"};
  sender_.why_dead = "SSL certificate problem: self-signed certificate";
  EXPECT_FALSE(client_.send({.url = "status"}).ok());
  EXPECT_THAT(log_.lines().front(),
              EndsWith("host: SSL certificate problem: self-signed certificate. -c names the CA to "
                       "trust, -i accepts any certificate"));
}

TEST_F(NodeClientTest, FollowsPermanentRedirectsForAWhile) {
  sender_.redirects = 21;
  EXPECT_EQ(client_.send({.method = "POST", .url = "db/execute"})->status, 200);
  EXPECT_EQ(sender_.last.method, "POST");
  EXPECT_EQ(sender_.last.login, "me:pw");
  sender_.redirects = 22;
  EXPECT_EQ(client_.send({.url = "status"})->status, 301);
}

TEST_F(NodeClientTest, InterruptedDownloadIsNotRestarted) {
  sender_.breaks_after_data = true;
  Bytes data;
  const auto take = [&](BytesView piece) {
    data += piece;
    return Status();
  };
  EXPECT_FALSE(client_.send({.url = "db/backup", .on_piece = take}).ok());
  EXPECT_EQ(data, "half");
}

TEST_F(NodeClientTest, ACancelledRequestGoesToNoOtherHost) {
  sender_.dead_hosts = {"a:1"};
  client_.cancel();
  EXPECT_EQ(client_.send({.url = "status"}).status().code(), Code::kUnknown);
  client_.resume();
  EXPECT_TRUE(client_.send({.url = "status"}).ok());
}

TEST_F(NodeClientTest, InvalidOptionsSendNothing) {
  NodeClient client(sender_, {.hosts = {"a:1"}, .mistake = "no colon"});
  EXPECT_FALSE(client.send({.url = "status"}).ok());
  EXPECT_THAT(log_.lines().front(), EndsWith("host: no colon"));
  EXPECT_THAT(sender_.take_requests(), IsEmpty());
}

TEST(StatusTextTest, HasTheReason) {
  EXPECT_EQ(status_text(503), "503 Service Unavailable");
  EXPECT_EQ(status_text(299), "299");
}

}  // namespace
}  // namespace rqlite::shell
