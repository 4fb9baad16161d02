#include "api/http/mcp/tool_reply.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "fakes/fake_reply.h"

namespace rqlite::http {
namespace {

class ToolReplyTest : public ::testing::Test {
 protected:
  net::Response head_ = net::Response::json(R"({"results":[{"values":[)");
  const Bytes rows_ = [] {
    Bytes rows = "[1]";
    for (std::size_t i = 0; i < mcp::kResultBytesMax; i++) rows += ",[1]";
    return rows;
  }();
  std::string collected_;
  const std::shared_ptr<net::Reply> reply_ =
      make_tool_reply(std::make_shared<FakeReply>(), [this](const mcp::RouteResponse& response) {
        const Bytes body = response.body();
        collected_ += std::to_string(response.status()) +
                      body.substr(std::min(body.rfind("[1]"), body.size()));
      });
};

TEST_F(ToolReplyTest, RunningReadEndsAtTheLimit) {
  EXPECT_FALSE(reply_->begin(head_)->write(rows_));
  EXPECT_EQ(collected_, "200[1]]}]}");
}

TEST_F(ToolReplyTest, BodyOfKnownLengthIsReadToItsEnd) {
  const Bytes end = R"(]}],"raft_index":7})";
  head_.length = head_.body.size() + rows_.size() + end.size();
  const auto body = reply_->begin(head_);
  EXPECT_TRUE(body->write(rows_));
  EXPECT_TRUE(body->write(end));
  body->finish();
  EXPECT_EQ(collected_, R"(200[1]]}],"raft_index":7})");
}

TEST_F(ToolReplyTest, UnfinishedBodyIsAnError) {
  reply_->begin(head_).reset();
  EXPECT_EQ(collected_, "502");
}

}  // namespace
}  // namespace rqlite::http
