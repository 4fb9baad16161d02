#include "api/http/mcp/tool_reply.h"

#include <gtest/gtest.h>

#include <string>

#include "fakes/fake_reply.h"

namespace rqlite::http {
namespace {

class ToolReplyTest : public ::testing::Test {
 protected:
  [[nodiscard]] std::string sent() const {
    return client_->response_.value_or(net::Response()).body;
  }

  net::Response head_ = net::Response::json(R"({"results":[{"values":[)");
  const Bytes rows_ = Bytes(mcp::kResultBytesMax, '1');
  int translations_ = 0;
  const std::shared_ptr<FakeReply> client_ = std::make_shared<FakeReply>();
  const std::shared_ptr<net::Reply> reply_ =
      make_tool_reply(client_, [this](const mcp::RouteResponse& response) {
        translations_++;
        return net::Response::json(std::to_string(response.status()) + response.outline());
      });
};

TEST_F(ToolReplyTest, RunningReadEndsAtTheLimit) {
  EXPECT_FALSE(reply_->begin(head_)->write(rows_));
  EXPECT_EQ(sent(), "200");
  EXPECT_EQ(translations_, 1);
}

TEST_F(ToolReplyTest, BodyOfKnownLengthIsReadToItsEnd) {
  const Bytes end = R"(]}],"raft_index":7})";
  head_.length = head_.body.size() + rows_.size() + end.size();
  const auto body = reply_->begin(head_);
  EXPECT_TRUE(body->write(rows_));
  EXPECT_TRUE(body->write(end));
  body->finish();
  EXPECT_EQ(sent(), R"(200{"results":[{"values":[]}],"raft_index":7})");
}

TEST_F(ToolReplyTest, UnfinishedBodyIsAnError) {
  reply_->begin(head_).reset();
  EXPECT_EQ(sent(), "502");
}

}  // namespace
}  // namespace rqlite::http
