// How connections move between the threads of a server.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/base/thread.h"
#include "net/server_fixture.h"

namespace rqlite::net {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kLarge = 1'000'000;
constexpr int kInARow = 16;

std::string post(std::string_view target, std::size_t bytes = 0) {
  return "POST " + std::string(target) +
         " HTTP/1.1\r\nHost: h\r\nContent-Length: " + std::to_string(bytes) + "\r\n\r\n" +
         std::string(bytes, 'x');
}

// The body of the next response, which is one line; empty if the server has closed the connection.
std::string answer_to(RawClient& client) {
  client.read_until("\r\n\r\n");
  std::string line = client.read_until("\n");
  if (!line.empty()) line.pop_back();
  return line;
}

std::string round_trip(RawClient& client, const std::string& request) {
  client.send(request);
  return answer_to(client);
}

class LanesTest : public ServerTest {
 protected:
  static void go_solo(RawClient& client) {
    for (int i = 0; i < kInARow; i++) {
      ASSERT_EQ(round_trip(client, post("/thread/offer")), "http-1 0");
    }
    ASSERT_EQ(round_trip(client, post("/thread/offer")), "own work on http-solo 0");
  }
};

INSTANTIATE_TEST_SUITE_P(, LanesTest, ::testing::Values(Transport::kPlain, Transport::kTls),
                         name_of);

TEST_P(LanesTest, SmallRequestsAreAnsweredWhileALargeOneIsHandled) {
  RawClient large = connect();
  large.send(post("/thread?block", kLarge));
  handler_.await_blocked();
  RawClient small = connect();
  EXPECT_EQ(round_trip(small, post("/thread", 5)), "http-1 5");
  handler_.unblock();
  EXPECT_EQ(answer_to(large), "http-large-1 1000000");
}

TEST_P(LanesTest, PipelinedRequestsKeepTheirOrderAcrossLanes) {
  RawClient client = connect();
  client.send(post("/thread", 1) + post("/thread", kLarge) + post("/thread", 2) +
              post("/thread", kLarge + 1));
  EXPECT_EQ(answer_to(client), "http-1 1");
  EXPECT_EQ(answer_to(client), "http-large-1 1000000");
  EXPECT_EQ(answer_to(client), "http-1 2");
  EXPECT_EQ(answer_to(client), "http-large-1 1000001");
}

TEST_P(LanesTest, AChunkedBodyMovesOnceItIsLarge) {
  RawClient client = connect();
  client.send("POST /thread HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n");
  for (int i = 0; i < 16; i++) client.send("10000\r\n" + std::string(0x10000, 'x') + "\r\n");
  EXPECT_EQ(round_trip(client, "0\r\n\r\n"), "http-large-1 1048576");
}

TEST_P(LanesTest, ALargeResponseArrivesWholeAndCountsUntilThen) {
  RawClient client = connect();
  round_trip(client, post("/thread"));  // the next response begins with a direct write
  client.send(post("/hold"));
  const std::string body(30 * kLarge, 'y');
  handler_.take()->send(Response::json(body));
  EXPECT_THAT(client.read_until("\r\n\r\n"), ::testing::HasSubstr("Content-Length: 30000000\r\n"));
  EXPECT_EQ(budget_.report().bytes, body.size());
  EXPECT_TRUE(client.read_bytes(body.size()) == body);
  EXPECT_EQ(round_trip(client, post("/thread")), "http-1 0");
  EXPECT_EQ(budget_.report().bytes, 0u);
}

TEST_P(LanesTest, OthersAreAnsweredWhileTheSoloLaneWorks) {
  RawClient lone = connect();
  go_solo(lone);
  lone.send(post("/thread/offer?block"));
  handler_.await_blocked();
  RawClient other = connect();
  for (int i = 0; i < 2 * kInARow; i++) {
    ASSERT_EQ(round_trip(other, post("/thread/offer")), "http-1 0");
  }
  handler_.unblock();
  EXPECT_EQ(answer_to(lone), "own work on http-solo 0");
}

TEST_P(LanesTest, StopDoesNotWaitForTheWorkOfTheSoloLane) {
  RawClient lone = connect();
  go_solo(lone);
  lone.send(post("/thread/offer?block") + post("/thread"));
  handler_.await_blocked();
  server_->stop(0s);
  handler_.unblock();
  EXPECT_EQ(lone.read_all(), "");
}

TEST_P(LanesTest, ARequestWithATimerGetsOnlyBriefWork) {
  RawClient lone = connect();
  go_solo(lone);
  EXPECT_EQ(round_trip(lone, post("/thread/offer?timer")), "brief work on http-solo 0");
  EXPECT_EQ(round_trip(lone, post("/thread/offer")), "own work on http-solo 0");
}

TEST_P(LanesTest, OffersMustComeInARow) {
  RawClient client = connect();
  for (int i = 1; i < 4 * kInARow; i++) {
    ASSERT_EQ(round_trip(client, post(i % kInARow == 0 ? "/thread" : "/thread/offer")), "http-1 0");
  }
}

TEST_P(LanesTest, StatementsBeforeACommitDoNotInterruptTheOffers) {
  RawClient client = connect();
  for (int i = 0; i < kInARow; i++) {
    ASSERT_EQ(round_trip(client, post("/thread?postpone")), "http-1 0");
    ASSERT_EQ(round_trip(client, post("/thread/offer")), "http-1 0");
  }
  for (int i = 0; i < 2 * kInARow; i++) {
    ASSERT_EQ(round_trip(client, post("/thread?postpone")), "http-solo 0");
  }
  EXPECT_EQ(round_trip(client, post("/thread/offer")), "own work on http-solo 0");
}

TEST_P(LanesTest, AConnectionWithoutOffersLeavesTheSoloLaneToAnother) {
  RawClient first = connect();
  go_solo(first);
  for (int i = 0; i < kInARow; i++) ASSERT_EQ(round_trip(first, post("/thread")), "http-solo 0");
  EXPECT_EQ(round_trip(first, post("/thread")), "http-1 0");
  RawClient second = connect();
  go_solo(second);
}

TEST_P(LanesTest, ALargeRequestLeavesTheSoloLaneToAnother) {
  RawClient first = connect();
  go_solo(first);
  EXPECT_EQ(round_trip(first, post("/thread", kLarge)), "http-large-1 1000000");
  RawClient second = connect();
  go_solo(second);
}

TEST_P(LanesTest, AnIdleConnectionLeavesTheSoloLaneAndStaysOpen) {
  RawClient idle = connect();
  go_solo(idle);
  RawClient busy = connect();
  while (round_trip(busy, post("/thread/offer")) == "http-1 0") continue;
  EXPECT_EQ(round_trip(idle, post("/thread")), "http-1 0");
}

TEST_P(LanesTest, StopClosesConnectionsThatKeepMoving) {
  std::vector<Thread> clients;  // which block SIGPIPE
  std::vector<std::promise<void>> begun(3);
  for (std::promise<void>& each : begun) {
    clients.emplace_back("client", [this, &each] {
      RawClient client = connect();
      for (int i = 1;
           !round_trip(client, post("/thread/offer", i % 20 == 0 ? kLarge : 0)).empty();) {
        if (++i == 50) each.set_value();
      }
    });
  }
  for (std::promise<void>& each : begun) each.get_future().wait();
  server_->stop(0s);
  for (Thread& each : clients) each.join();
  EXPECT_EQ(budget_.report().bytes, 0u);
}

}  // namespace
}  // namespace rqlite::net
