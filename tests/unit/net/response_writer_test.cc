#include "common/net/response_writer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <string>

namespace rqlite::net {
namespace {

using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;

class ResponseWriterTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kLargeBytes = 100;

  // As a socket would that takes seven bytes at a time.
  std::string send_all() {
    std::string sent;
    while (!writer_.unsent().empty()) {
      const std::size_t bytes = std::min<std::size_t>(7, writer_.unsent().size());
      sent += writer_.unsent().substr(0, bytes);
      writer_.note_sent(bytes);
    }
    return sent;
  }
  static Response stream_of(const std::string& first_piece) {
    Response head;
    head.body = first_piece;
    return head;
  }

  MemoryBudget budget_;
  ResponseWriter writer_{"Fixed: 1\r\n", kLargeBytes, budget_};
};

TEST_F(ResponseWriterTest, LargeBodyHoldsMemoryUntilItIsSent) {
  const std::string body(kLargeBytes + 1, 'x');
  writer_.add_response(stream_of(body));
  EXPECT_EQ(budget_.report().bytes, body.size());
  EXPECT_THAT(send_all(), AllOf(HasSubstr("Fixed: 1\r\n"), EndsWith("Length: 101\r\n\r\n" + body)));
  EXPECT_EQ(budget_.report().bytes, 0U);
}

TEST_F(ResponseWriterTest, StreamOfUnknownLengthIsChunked) {
  ASSERT_TRUE(writer_.add_stream_head(stream_of("ab")));
  EXPECT_THAT(send_all(), EndsWith("chunked\r\n\r\n2\r\nab\r\n"));
  writer_.add_piece("");
  writer_.add_piece("c");
  writer_.end_stream();
  EXPECT_EQ(send_all(), "1\r\nc\r\n0\r\n\r\n");
  EXPECT_FALSE(writer_.closes());
}

TEST_F(ResponseWriterTest, StreamForHttp10EndsWithTheConnection) {
  writer_.set_form({.is_http_1_0 = true});
  ASSERT_TRUE(writer_.add_stream_head(stream_of("ab")));
  writer_.end_stream();
  EXPECT_THAT(send_all(), EndsWith("Connection: close\r\n\r\nab"));
  EXPECT_TRUE(writer_.closes());
  EXPECT_TRUE(writer_.is_ended_by_close());
}

TEST_F(ResponseWriterTest, ResponsesToHeadHaveNoBody) {
  writer_.set_form({.has_body = false});
  writer_.add_response(stream_of("body"));
  EXPECT_FALSE(writer_.add_stream_head(stream_of("body")));
  EXPECT_THAT(send_all(), AllOf(Not(HasSubstr("body")), EndsWith("chunked\r\n\r\n")));
}

}  // namespace
}  // namespace rqlite::net
