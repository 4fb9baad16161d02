#include "cluster/forwarding/large_responses.h"

#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <string>
#include <utility>

namespace rqlite::forwarding {
namespace {

// A client that takes each piece when the test lets it, and reports at the end what it got.
class SlowClient {
 public:
  std::unique_ptr<net::BodyStream> body() { return std::make_unique<Body>(*this); }
  void take() { may_take_.set_value(); }
  [[nodiscard]] std::future<std::string> told() { return told_.get_future(); }
  [[nodiscard]] std::future<void> asked() { return asked_.get_future(); }

 private:
  class Body final : public net::BodyStream {
   public:
    explicit Body(SlowClient& client) : client_(client) {}
    ~Body() override { client_.told_.set_value(text_); }
    bool write(BytesView piece) override {
      client_.asked_.set_value();
      client_.may_take_.get_future().wait();
      text_ += piece;
      return true;
    }
    void finish() override { text_ += "."; }

   private:
    SlowClient& client_;
    std::string text_;
  };

  std::promise<void> asked_;
  std::promise<void> may_take_;
  std::promise<std::string> told_;
};

TEST(LargeResponsesTest, ASlowClientGetsTheWholeResponse) {
  LargeResponses group(1);
  SlowClient client;
  const auto stream = group.open(client.body(), [] { ADD_FAILURE(); }, nullptr);
  stream->write("all", [] {});
  stream->end(true);
  client.asked().wait();
  std::future<void> over = std::async(std::launch::async, [&group] { group.wait(); });
  EXPECT_EQ(over.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
  client.take();
  over.wait();
  std::future<std::string> told = client.told();
  ASSERT_EQ(told.wait_for(std::chrono::seconds(0)), std::future_status::ready);
  EXPECT_EQ(told.get(), "all.");
}

TEST(LargeResponsesTest, ResponseBeyondLimitKeepsPermitOfRequest) {
  LargeResponses group(1);
  SlowClient first;
  SlowClient second;
  const auto permit = std::make_shared<int>();
  int taken = 0;
  const auto take_permit = [&]() -> Permit {
    taken++;
    return permit;
  };
  for (SlowClient* client : {&first, &second}) {
    const auto stream = group.open(client->body(), [] { ADD_FAILURE(); }, take_permit);
    stream->write("all", [] {});
    stream->end(true);
  }
  EXPECT_EQ(taken, 1);
  EXPECT_EQ(permit.use_count(), 2);
  first.take();
  second.take();
  group.wait();
  EXPECT_EQ(permit.use_count(), 1);
}

}  // namespace
}  // namespace rqlite::forwarding
