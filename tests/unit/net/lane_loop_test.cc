#include "common/net/lane_loop.h"

#include <gtest/gtest.h>

#include <boost/asio/post.hpp>
#include <functional>
#include <string>

#include "common/base/thread.h"

namespace rqlite::net {
namespace {

class LaneLoopTest : public ::testing::Test {
 protected:
  void post_letter(char letter) {
    loop_.post(this, [this, letter] { order_ += letter; });
  }
  // Returns the letters in the order of their tasks. The held ones are in brackets.
  std::string order_after(const std::function<void()>& handler) {
    boost::asio::post(loop_.io(), [&] {
      loop_.hold(this);
      handler();
      order_ += '[';
      loop_.run_held();
      order_ += ']';
    });
    loop_.io().run();
    return order_;
  }

  LaneLoop loop_;
  std::string order_;
};

TEST_F(LaneLoopTest, HoldsOnlyTheFirstTaskOfItsReply) {
  const auto handler = [&] {
    loop_.post(&order_, [&] { order_ += 'x'; });
    post_letter('a');
    post_letter('b');
  };
  EXPECT_EQ(order_after(handler), "[a]xb");
}

TEST_F(LaneLoopTest, NoTaskOvertakesOneFromAnotherThread) {
  const auto handler = [&] {
    Thread("other", [&] { post_letter('a'); }).join();
    post_letter('b');
  };
  EXPECT_EQ(order_after(handler), "[]ab");
}

TEST_F(LaneLoopTest, ALongChainReturnsToTheLoop) {
  char letter = 'a';
  const std::function<void()> step = [&] {
    order_ += letter;
    if (letter++ < 'e') loop_.post(this, step);
  };
  EXPECT_EQ(order_after([&] { loop_.post(this, step); }), "[abc]de");
}

}  // namespace
}  // namespace rqlite::net
