#include "common/net/request_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <optional>
#include <string>

namespace rqlite::net {
namespace {

using Event = RequestReader::Event;

// Uses a reader as a connection does.
class RequestReaderTest : public ::testing::Test {
 protected:
  RequestReaderTest() {
    limits_.header_bytes_max = 2000;
    limits_.body_bytes_max = 300'000;
    reader_.emplace(limits_, budget_);
    reader_->begin();
  }

  // The event after `bytes` have arrived in pieces of `piece` bytes.
  Event receive(std::string_view bytes, std::size_t piece = 1'000'000) {
    Event last = Event::kNeedsMore;
    while (!bytes.empty() && last == Event::kNeedsMore) {
      const boost::asio::mutable_buffer room = reader_->room();
      const std::size_t size = std::min({bytes.size(), piece, room.size()});
      bytes.copy(static_cast<char*>(room.data()), size);
      bytes.remove_prefix(size);
      reader_->received(size);
      last = reader_->next();
    }
    EXPECT_EQ(bytes, "");
    return last;
  }

  ServerLimits limits_;
  MemoryBudget budget_{500'000};
  std::optional<RequestReader> reader_;
};

TEST_F(RequestReaderTest, ARequestMayComeByteByByte) {
  ASSERT_EQ(receive("GET /a%20b?x=1 HTTP/1.1\r\nHost: h\r\nX: y\r\n\r\n", 1), Event::kWhole);
  const std::optional<Request> head = reader_->head();
  ASSERT_TRUE(head);
  EXPECT_EQ(head->method + " " + head->path + "?" + head->raw_query, "GET /a b?x=1");
  EXPECT_EQ(reader_->fields()["X"], "y");
  EXPECT_TRUE(reader_->keeps_alive());
  EXPECT_FALSE(reader_->is_http_1_0());
}

TEST_F(RequestReaderTest, RequestIsAcceptedWhereverItIsSplit) {
  for (const std::string_view request : {
           "GET /a HTTP/1.1\r\nHost: h\r\n\r\n",
           "GET /a HTTP/1.2\r\nHost: h\r\n\r\n",
           "GET /a HTTP/1.9\nHost: h\n\n",
           "GET /a HTTP/1.0\n\n",
           "\r\n\n\r\nGET /a HTTP/1.1\r\nHost: h\n\r\n",
       }) {
    for (std::size_t second = 1; second < request.size(); second++) {
      for (std::size_t third = second; third < request.size(); third++) {
        SCOPED_TRACE(::testing::Message() << request << "split at " << second << " and " << third);
        reader_.emplace(limits_, budget_);
        reader_->begin();
        ASSERT_EQ(receive(request.substr(0, second)), Event::kNeedsMore);
        ASSERT_EQ(receive(request.substr(second, third - second)), Event::kNeedsMore);
        ASSERT_EQ(receive(request.substr(third)), Event::kWhole);
        EXPECT_EQ(reader_->head()->path, "/a");
      }
    }
  }
}

TEST_F(RequestReaderTest, AnAbsoluteTargetIsThePathInIt) {
  for (const char* target : {"http://h/a?x", "HTTP://h/a?x", "https://h:1/a?x"}) {
    reader_.emplace(limits_, budget_);
    reader_->begin();
    ASSERT_EQ(receive("GET " + std::string(target) + " HTTP/1.1\r\nHost: h\r\n\r\n"),
              Event::kWhole);
    EXPECT_EQ(reader_->head()->path + "?" + reader_->head()->raw_query, "/a?x") << target;
  }
}

TEST_F(RequestReaderTest, PipelinedRequestsAreRead) {
  ASSERT_EQ(receive("GET /1 HTTP/1.0\r\n\r\nGET /2 HTTP/1.1\r\nHost: h\r\n\r\nrest"),
            Event::kWhole);
  EXPECT_EQ(reader_->head()->path, "/1");
  EXPECT_TRUE(reader_->is_http_1_0());
  (void)reader_->take();
  EXPECT_TRUE(reader_->has_more());
  reader_->begin();
  ASSERT_EQ(reader_->next(), Event::kWhole);
  EXPECT_EQ(reader_->head()->path, "/2");
  (void)reader_->take();
  EXPECT_EQ(reader_->take_rest(), "rest");
  EXPECT_FALSE(reader_->has_more());
}

TEST_F(RequestReaderTest, ABodyIsAskedAboutOnlyIfItHasNotCome) {
  ASSERT_EQ(receive("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\n\r\nabc"), Event::kWhole);
  EXPECT_EQ(reader_->take().body(), "abc");
  reader_->begin();
  ASSERT_EQ(receive("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\n\r\na"), Event::kHead);
  EXPECT_TRUE(reader_->keep_body());
  EXPECT_EQ(reader_->next(), Event::kNeedsMore);
  ASSERT_EQ(receive("bc"), Event::kWhole);
  EXPECT_EQ(reader_->take().body(), "abc");
}

TEST_F(RequestReaderTest, ABodyThatIsPassedOnComesInPiecesAndHasNoBound) {
  ASSERT_EQ(receive("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 700000\r\n\r\n"), Event::kHead);
  reader_->pass_body_on();
  EXPECT_EQ(reader_->next(), Event::kNeedsMore);
  std::size_t passed = 0;
  Event event = Event::kNeedsMore;
  for (int i = 0; i < 70; i++) {
    for (event = receive(std::string(10'000, 'x')); event == Event::kPiece;
         event = reader_->next()) {
      passed += reader_->take_piece().size();
    }
  }
  EXPECT_EQ(event, Event::kWhole);
  EXPECT_EQ(passed, 700'000u);
  EXPECT_EQ(reader_->take().body(), "");
  EXPECT_EQ(budget_.report().bytes, 0u);
}

TEST_F(RequestReaderTest, EachConnectionFieldCounts) {
  const auto keeps_alive = [&](const char* version, const std::string& fields) {
    reader_.emplace(limits_, budget_);
    reader_->begin();
    EXPECT_EQ(receive("GET / HTTP/" + std::string(version) + "\r\nHost: h\r\n" + fields + "\r\n"),
              Event::kWhole);
    return reader_->keeps_alive();
  };
  EXPECT_TRUE(keeps_alive("1.1", ""));
  EXPECT_TRUE(keeps_alive("1.1", "Connection: foo\r\nConnection: bar\r\n"));
  EXPECT_FALSE(keeps_alive("1.1", "Connection: foo\r\nConnection: bar, Close\r\n"));
  EXPECT_FALSE(keeps_alive("1.0", ""));
  EXPECT_TRUE(keeps_alive("1.0", "Connection: foo\r\nConnection: Keep-Alive\r\n"));
  EXPECT_FALSE(keeps_alive("1.0", "Connection: keep-alive\r\nConnection: close\r\n"));
}

TEST_F(RequestReaderTest, OldClientsExpectNothing) {
  EXPECT_EQ(
      receive("POST / HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n"),
      Event::kHead);
  EXPECT_TRUE(reader_->expects_continue());
  for (const char* what : {"100-continue", "magic"}) {
    reader_.emplace(limits_, budget_);
    reader_->begin();
    EXPECT_EQ(receive("POST / HTTP/1.0\r\nExpect: " + std::string(what) +
                      "\r\nContent-Length: 1\r\n\r\n"),
              Event::kHead);
    EXPECT_FALSE(reader_->expects_continue());
  }
}

TEST_F(RequestReaderTest, TrailerFieldsAreIgnored) {
  ASSERT_EQ(receive("POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n"
                    "1\r\na\r\n0\r\nContent-Type: x/y\r\nConnection: close\r\n\r\n"),
            Event::kWhole);
  EXPECT_EQ(reader_->head()->content_type, "");
  EXPECT_TRUE(reader_->keeps_alive());
  EXPECT_EQ(reader_->take().body(), "a");
}

std::string head_of_post(std::size_t body_bytes) {
  return "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: " + std::to_string(body_bytes) + "\r\n\r\n";
}

TEST_F(RequestReaderTest, HeldBytesAreCountedUntilReleased) {
  const std::string head = head_of_post(290'000);
  ASSERT_EQ(receive(head), Event::kHead);
  ASSERT_TRUE(reader_->keep_body());
  EXPECT_EQ(receive(std::string(100'000, 'x')), Event::kNeedsMore);
  EXPECT_EQ(budget_.report().bytes, head.size() + 100'000);
  ASSERT_EQ(receive(std::string(190'000, 'x')), Event::kWhole);
  EXPECT_EQ(budget_.report().bytes, head.size() + 290'000);
  reader_->give_back();
  EXPECT_EQ(budget_.report().bytes, 0u);
}

TEST_F(RequestReaderTest, SmallRequestThatArrivesAtOnceIsCountedUntilReleased) {
  const std::string request = head_of_post(10'000) + std::string(10'000, 'x');
  ASSERT_EQ(receive(request), Event::kWhole);
  EXPECT_EQ(budget_.report().small_bytes, request.size());
  reader_->give_back();
  EXPECT_EQ(budget_.report().small_bytes, 0u);
}

TEST_F(RequestReaderTest, TinyRequestIsNotCountedWithThoseBehindIt) {
  std::string requests;
  for (int i = 0; i < 10; i++) requests += head_of_post(1000) + std::string(1000, 'x');
  ASSERT_EQ(receive(requests), Event::kWhole);
  EXPECT_EQ(budget_.report().small_bytes, 0u);
}

TEST_F(RequestReaderTest, BufferGrowsWithTheBodyAndNotWithItsAnnouncedSize) {
  ASSERT_EQ(receive(head_of_post(250'000)), Event::kHead);
  ASSERT_TRUE(reader_->keep_body());
  EXPECT_EQ(reader_->room().size(), kReadBytes);
  EXPECT_EQ(receive(std::string(100'000, 'x')), Event::kNeedsMore);
  EXPECT_EQ(reader_->room().size(), 100'000u);
}

TEST_F(RequestReaderTest, DestructorReleasesHeldBytes) {
  ASSERT_EQ(receive(head_of_post(290'000)), Event::kHead);
  ASSERT_TRUE(reader_->keep_body());
  EXPECT_EQ(receive(std::string(200'000, 'x')), Event::kNeedsMore);
  EXPECT_GT(budget_.report().bytes, 200'000u);
  reader_.reset();
  EXPECT_EQ(budget_.report().bytes, 0u);
}

TEST_F(RequestReaderTest, TooMuchOfAllRequestsTogetherIsRefused) {
  MemoryBudget::Share others(budget_);
  others.hold(400'000);
  ASSERT_EQ(receive(head_of_post(290'000)), Event::kHead);
  ASSERT_TRUE(reader_->keep_body());
  EXPECT_EQ(receive(std::string(100'000, 'x')), Event::kRefused);
  EXPECT_EQ(reader_->refusal().status, 503);
  reader_->drop();
  EXPECT_EQ(budget_.report().bytes, 400'000u);
}

TEST_F(RequestReaderTest, SmallRequestIsRefusedBesideTooManyOthersUnlessItsPortDoesNotCountIt) {
  MemoryBudget::Share first(budget_);
  MemoryBudget::Share second(budget_);
  ASSERT_TRUE(first.try_hold_body(250'000) && second.try_hold_body(250'000));
  const std::string request = head_of_post(10'000) + std::string(10'000, 'x');
  EXPECT_EQ(receive(request), Event::kRefused);
  EXPECT_EQ(reader_->refusal().status, 503);

  limits_.counted_bytes = 20'000;
  reader_->begin();
  EXPECT_EQ(receive(request), Event::kWhole);
}

TEST_F(RequestReaderTest, ABodyThatIsAnnouncedTooLargeIsRefusedUnlessItIsPassedOn) {
  ASSERT_EQ(receive("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 300001\r\n\r\n"), Event::kHead);
  EXPECT_FALSE(reader_->keep_body());
  EXPECT_EQ(reader_->refusal().status, 413);
  EXPECT_EQ(reader_->next(), Event::kRefused);
}

class RefusalTest : public RequestReaderTest,
                    public ::testing::WithParamInterface<std::pair<std::string, int>> {};

INSTANTIATE_TEST_SUITE_P(
    , RefusalTest,
    ::testing::Values(
        std::pair("nonsense\r\n\r\n", 400), std::pair("GET / HTTP/1.1\r\n\r\n", 400),
        std::pair("GET / HTTP/1.1\r\nHost: h\r\nX: a\r\n b\r\n\r\n", 400),
        std::pair("GET / HTTP/1.1\r\nHost: h\r\nX: " + std::string(3000, 'x') + "\r\n\r\n", 431),
        std::pair("GET / HTTP/1.1\r\nHost: h\r\nExpect: magic\r\n\r\n", 417),
        std::pair("GET / HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nExpect: magic\r\n\r\n",
                  417),
        std::pair("POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: gzip, chunked\r\n\r\n", 501),
        std::pair("POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n", 400),
        std::pair("\x16\x03\x01", 400),  // a TLS handshake, which has no line to wait for
        std::pair("\rGET", 400), std::pair("GET / HTTP/3.0\r\nHost: h\r\n\r\n", 505)));

TEST_P(RefusalTest, MalformedRequestIsRefused) {
  const auto& [request, status] = GetParam();
  EXPECT_EQ(receive(request), Event::kRefused);
  EXPECT_EQ(reader_->refusal().status, status);
  reader_->drop();
  EXPECT_FALSE(reader_->has_more());
}

}  // namespace
}  // namespace rqlite::net
