#include "common/net/event_stream.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "net/server_fixture.h"

namespace rqlite::net {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;

EventStream::Event event_of(Bytes text) { return std::make_shared<const Bytes>(std::move(text)); }

TEST(EventStreamTest, NewEventReplacesOnlyOneThatHasNotBegunToLeave) {
  EventStream events;
  events.offer(event_of(Bytes(EventStream::kSliceBytes, 'a') + "rest"));
  EXPECT_EQ(events.take().bytes.size(), EventStream::kSliceBytes);
  events.offer(event_of("skipped"));
  events.offer(event_of("newest"));
  EXPECT_EQ(events.take().bytes, "rest");
  EXPECT_EQ(events.take().bytes, "newest");
  EXPECT_FALSE(events.has_unsent());
}

TEST(EventStreamTest, WakesAWaitingConnectionOnce) {
  EventStream events;
  int wakes = 0;
  events.connect({.wake = [&] { wakes++; }, .disconnect = {}});
  EXPECT_EQ(events.take().bytes, "");
  events.offer(event_of("a"));
  events.finish();
  EXPECT_EQ(wakes, 1);
}

class EventResponseTest : public ServerTest {
 protected:
  void open(RawClient& client) {
    client.send("GET /hold HTTP/1.1\r\nHost: h\r\n\r\n");
    handler_.take()->send_events({.content_type = kTextType, .headers = {}, .body = "first"},
                                 events_);
    EXPECT_THAT(client.read_until("first\r\n"), HasSubstr("Connection: close"));
  }
  // Offers more than the system takes for a client that does not read.
  void clog(RawClient& client) {
    events_->offer(event_of(Bytes(kCloggingBytes, 'x')));
    client.read_until("x");
  }

  static constexpr std::size_t kCloggingBytes = 16 << 20;
  const std::shared_ptr<EventStream> events_ = std::make_shared<EventStream>();
};

INSTANTIATE_TEST_SUITE_P(, EventResponseTest, ::testing::Values(Transport::kPlain, Transport::kTls),
                         name_of);

TEST_P(EventResponseTest, EachEventLeavesAtOnce) {
  RawClient client = connect();
  open(client);
  events_->offer(event_of("one"));
  EXPECT_EQ(client.read_until("one\r\n"), "3\r\none\r\n");
  events_->finish(event_of("last"));
  EXPECT_EQ(client.read_all(), "4\r\nlast\r\n0\r\n\r\n");
}

TEST_P(EventResponseTest, CutDisconnectsAClientThatDoesNotRead) {
  RawClient client = connect();
  open(client);
  clog(client);
  events_->cut();
  EXPECT_FALSE(events_->has_unsent());
  EXPECT_LT(client.read_all().size(), kCloggingBytes);
}

TEST_P(EventResponseTest, StopDoesNotWaitForAClientThatDoesNotRead) {
  RawClient client = connect();
  open(client);
  clog(client);
  server_->stop(std::chrono::hours(1));
  EXPECT_FALSE(events_->is_open());
}

TEST_P(EventResponseTest, StreamLeavesTheSoloLaneToOtherClients) {
  const auto write_alone = [](RawClient& client) {
    std::string last;
    for (int i = 0; i < 40; i++) {
      client.send("GET /thread/offer HTTP/1.1\r\nHost: h\r\n\r\n");
      last = client.read_until(" 0\n");
    }
    return last;
  };
  RawClient watcher = connect();
  EXPECT_THAT(write_alone(watcher), HasSubstr("solo"));
  open(watcher);
  RawClient writer = connect();
  EXPECT_THAT(write_alone(writer), HasSubstr("solo"));
  events_->offer(event_of("one"));
  EXPECT_THAT(watcher.read_until("one"), EndsWith("one"));
}

}  // namespace
}  // namespace rqlite::net
