#include "services/backup/retries.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "backup/fake_server.h"
#include "fakes/fake_clock.h"
#include "fakes/fake_sleeper.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

class RetriesTest : public ::testing::Test {
 protected:
  // The final status, or the text of the error.
  std::string send(const curl::Request& request = {}) {
    const Result<curl::Response> response = send_(request);
    return response.ok() ? std::to_string(response->status) : response.error().text();
  }

  FakeClock clock_;
  FakeSleeper sleeper_{clock_};
  std::vector<Result<curl::Response>> replies_;  // the last one stays
  FakeServer server_{[this](const FakeServer::Seen&) {
    Result<curl::Response> reply = replies_.front();
    if (replies_.size() > 1) replies_.erase(replies_.begin());
    return reply;
  }};
  Send send_ = with_retries(server_.send(), clock_, sleeper_);
};

TEST_F(RetriesTest, RepeatsUntilTheServiceAnswers) {
  replies_ = {FakeServer::response(503), Status(Code::kUnavailable, "the connection broke"),
              FakeServer::response(429), FakeServer::response(200)};
  EXPECT_EQ(send({.url = "u", .body = "all of it"}), "200");
  EXPECT_THAT(server_.lines(), ElementsAre("GET u all of it", "GET u all of it", "GET u all of it",
                                           "GET u all of it"));
  EXPECT_EQ(sleeper_.elapsed(), 500ms + 1s + 2s);
}

TEST_F(RetriesTest, GivesUpAfterFiveAttempts) {
  replies_ = {FakeServer::response(500)};
  EXPECT_EQ(send(), "500");
  EXPECT_EQ(server_.seen().size(), 5u);
}

TEST_F(RetriesTest, ErrorsOfTheRequestAreFinal) {
  replies_ = {FakeServer::response(403)};
  EXPECT_EQ(send(), "403");
  replies_ = {Status(Code::kInvalid, "no URL")};
  EXPECT_EQ(send(), "no URL");
  EXPECT_EQ(server_.seen().size(), 2u);
}

TEST_F(RetriesTest, KeepsToTheTimeout) {
  replies_ = {FakeServer::response(503)};
  EXPECT_EQ(send({.url = "u", .timeout = 2s}), "503");
  EXPECT_EQ(server_.seen().size(), 3u);
  EXPECT_EQ(server_.seen().back().request.timeout, 500ms);
}

TEST_F(RetriesTest, OnlySmallRequestsAreRepeatedSoon) {
  const auto timeouts_of = [this](const curl::Request& request) {
    const std::size_t first = server_.seen().size();
    send(request);
    std::vector<Nanos> timeouts;
    for (std::size_t i = first; i < server_.seen().size(); i++)
      timeouts.push_back(server_.seen()[i].request.stall_timeout);
    return timeouts;
  };
  replies_ = {Status(Code::kDeadline, "it hangs")};
  EXPECT_THAT(timeouts_of({.url = "u", .body = "small"}), ElementsAre(2s, 10s, 0s, 0s, 0s));
  const auto take = [](BytesView) { return Status(); };
  for (const curl::Request& large : {curl::Request{.url = "u", .body = Bytes(1 << 20, 'x')},
                                     curl::Request{.url = "u", .on_piece = take}}) {
    EXPECT_THAT(timeouts_of(large), ElementsAre(0s, 0s, 0s, 0s, 0s));
  }
}

TEST_F(RetriesTest, SlowStorageCostsOneAttempt) {
  int attempts = 0;
  const Send slow = [&](const curl::Request& request) -> Result<curl::Response> {
    attempts++;
    const Nanos takes = request.method == "PUT" ? 7s : 0s;
    clock_.advance(std::min(takes, request.stall_timeout));
    if (request.stall_timeout < takes) return Status(Code::kDeadline, "timeout");
    return FakeServer::response(200);
  };
  const Send send = with_retries(slow, clock_, sleeper_);
  for (const char* method : {"PUT", "HEAD", "PUT", "HEAD", "PUT"})
    EXPECT_TRUE(send({.method = method, .url = "u"}).ok());
  EXPECT_EQ(attempts, 6);
}

TEST_F(RetriesTest, UploadThatMovesHasNoTimeLimit) {
  replies_ = {FakeServer::response(200)};
  send({.method = "PUT", .url = "u", .body = Bytes(320'000, 'x')});
  EXPECT_EQ(server_.seen().back().request.timeout, 0s);
  EXPECT_EQ(server_.seen().back().request.relay_time, 10s);
}

TEST_F(RetriesTest, SlowLinkDoesNotDelayTheRepetitionOfTheNextRequest) {
  Nanos patience{0};
  const Send slow = [&](const curl::Request& request) -> Result<curl::Response> {
    patience = request.stall_timeout;
    clock_.advance(request.relay_time);
    return FakeServer::response(200);
  };
  const Send send = with_retries(slow, clock_, sleeper_);
  ASSERT_TRUE(send({.method = "PUT", .url = "u", .body = Bytes(320'000, 'x')}).ok());
  ASSERT_TRUE(send({.method = "PUT", .url = "u"}).ok());
  EXPECT_EQ(patience, 2s);
}

TEST_F(RetriesTest, DownloadThatDeliveredDataIsNotRepeated) {
  Bytes got;
  Send breaks = [](const curl::Request& request) -> Result<curl::Response> {
    RETURN_IF_ERROR(request.on_piece("half"));
    return Status(Code::kUnavailable, "the connection broke");
  };
  const auto take = [&](BytesView piece) {
    got += piece;
    return Status();
  };
  EXPECT_FALSE(with_retries(breaks, clock_, sleeper_)({.url = "u", .on_piece = take}).ok());
  EXPECT_EQ(got, "half");
}

TEST_F(RetriesTest, EndsWhenTheNodeStops) {
  replies_ = {FakeServer::response(503)};
  sleeper_.stop_at(Nanos::zero());
  EXPECT_EQ(send(), "503");
  EXPECT_EQ(server_.seen().size(), 1u);
}

TEST(MayPassTest, RecognizesTemporaryS3Errors) {
  EXPECT_FALSE(may_pass(FakeServer::response(501))) << "it will not learn it";
  EXPECT_TRUE(may_pass(FakeServer::response(400, "<Error><Code>RequestTimeout</Code></Error>")));
  EXPECT_FALSE(may_pass(FakeServer::response(400, "<Error><Code>ExpiredToken</Code></Error>")));
  EXPECT_TRUE(
      may_pass(FakeServer::response(200, "<?xml?><Error><Code>InternalError</Code></Error>")));
  EXPECT_TRUE(may_pass(FakeServer::response(200, " \r\n <Error><Code>SlowDown</Code></Error>")));
  EXPECT_FALSE(may_pass(FakeServer::response(200, "<ListBucketResult></ListBucketResult>")));
}

}  // namespace
}  // namespace rqlite::backup
