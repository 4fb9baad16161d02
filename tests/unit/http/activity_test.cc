#include "api/http/activity.h"

#include <gmock/gmock.h>

#include <chrono>

#include "fakes/captured_log.h"
#include "fakes/fake_clock.h"
#include "fakes/fake_headers.h"
#include "fakes/fake_reply.h"

namespace rqlite::http {
namespace {

using namespace std::chrono_literals;

net::Request request_of(const std::string& body) {
  static const FakeHeaders kNoHeaders;
  net::Request request;
  request.headers = &kNoHeaders;
  request.method = "POST";
  request.path = "/db/execute";
  request.client = "10.0.0.7";
  request.body = body;
  return request;
}

TEST(ActivityTest, FirstStatementLeavesParametersOut) {
  EXPECT_EQ(first_statement(request_of(R"(["DELETE FROM \"t\"", "SELECT 1"])")),
            "DELETE FROM \"t\"");
  EXPECT_EQ(first_statement(request_of(R"x( [ ["INSERT INTO t\nVALUES(?)", "secret"] ])x")),
            "INSERT INTO t VALUES(?)");
  EXPECT_EQ(first_statement(request_of("SELECT 1")), "SELECT 1");
  EXPECT_EQ(first_statement(request_of("[")), "[");
  EXPECT_EQ(first_statement(request_of("")), "");
}

TEST(ActivityTest, FirstStatementFollowsTheSession) {
  const auto after_session = [](const std::string& body) {
    net::Request request = request_of(body);
    request.parameters = *net::Parameters::parse("session");
    return first_statement(request);
  };
  EXPECT_EQ(after_session(R"(["", ["SELECT ?", "secret"]])"), "SELECT ?");
  EXPECT_EQ(after_session(R"(["-- session \", )" + std::string(9000, 'x') + R"(","SELECT 1"])"),
            "SELECT 1");
  EXPECT_EQ(after_session(R"(["-- session 0 4 default"])"), "");
  EXPECT_EQ(after_session(R"(["","SELECT)"), "SELECT");
  EXPECT_EQ(after_session(R"(["\)"), "");
}

TEST(ActivityTest, FirstStatementOfLibsqlFollowsItsBegin) {
  EXPECT_EQ(first_statement(request_of(R"({"steps":[{"sql":"BEGIN"},{"sql":"SELECT 1"}]})")),
            "SELECT 1");
  EXPECT_EQ(first_statement(request_of(R"({"sql":"BEGIN"})")), "BEGIN");
  EXPECT_EQ(first_statement(request_of(R"({}"sql":"cut off)")), "cut off");
}

TEST(ActivityTest, WritesAreCountedByUserAndAddress) {
  FakeClock clock;
  Activity activity(clock, {});
  activity.note_write(request_of(""), "bob");
  activity.note_write(request_of(""), "");
  activity.note_write(request_of(""), "bob");
  EXPECT_THAT(activity.writers(), ::testing::ElementsAre(::testing::Pair("bob at 10.0.0.7", 2),
                                                         ::testing::Pair("10.0.0.7", 1)));
}

TEST(ActivityTest, SlowRequestIsLoggedWithItsSender) {
  CapturedLog log;
  FakeClock clock;
  const Activity activity(clock, execution::SlowLog({.threshold = 100ms}));
  const auto answer = [&](Nanos takes) {
    std::shared_ptr<net::Reply> reply = std::make_shared<FakeReply>();
    reply = activity.watch(request_of(R"([["DELETE FROM t WHERE a = ?", 7]])"), "bob", reply);
    clock.advance(takes);
    reply->send(net::Response::bare(200));
  };
  answer(99ms);
  answer(1204ms);
  EXPECT_THAT(log.lines(),
              ::testing::ElementsAre("slow request, 1.204s: POST /db/execute by bob at "
                                     "10.0.0.7: DELETE FROM t WHERE a = ?"));
}

// The id of the first request to an Activity that is made now.
std::uint64_t first_id(const Clock& clock) {
  return static_cast<std::uint64_t>(clock.wall_now().time_since_epoch() / 1us) + 1;
}

TEST(ActivityTest, RequestIsListedUntilItsAnswer) {
  FakeClock clock;
  const std::uint64_t id = first_id(clock);
  Activity activity(clock, {});
  std::shared_ptr<net::Reply> reply = std::make_shared<FakeReply>();
  const Activity::Head head(request_of(R"([["SELECT ?", "secret"]])"), "bob", reply);
  activity.list_if_running(head);
  clock.advance(2s);
  EXPECT_THAT(
      activity.report().to_json(),
      ::testing::HasSubstr(R"("running":[{"client":"10.0.0.7","forwarded":false,"id":)" +
                           std::to_string(id) + R"(,"seconds":2,"sql":"SELECT ?","user":"bob"}])"));
  reply.reset();
  activity.list_if_running(head);
  EXPECT_THAT(activity.report().to_json(), ::testing::HasSubstr(R"("running":[])"));
}

TEST(ActivityTest, OnlyWhatListensCanBeStopped) {
  FakeClock clock;
  Activity activity(clock, {});
  const std::shared_ptr<net::Reply> reply = std::make_shared<FakeReply>();
  activity.list_if_running({request_of(""), "", reply});
  const std::uint64_t id = first_id(clock);
  EXPECT_EQ(activity.stop(id + 1), Activity::Stop::kUnknown);
  EXPECT_EQ(activity.stop(id), Activity::Stop::kImpossible);
  EXPECT_FALSE(reply->stop_switch().is_on());
  reply->stop_switch().connect();
  EXPECT_EQ(activity.stop(id), Activity::Stop::kDone);
  EXPECT_TRUE(reply->stop_switch().is_on());
}

}  // namespace
}  // namespace rqlite::http
