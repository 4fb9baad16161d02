#include "common/curl/stall_watch.h"

#include <gtest/gtest.h>

#include <chrono>

namespace rqlite::curl {
namespace {

using namespace std::chrono_literals;

// The timeout in these tests is 2 s, and the relay time 10 s.
class StallWatchTest : public ::testing::Test {
 protected:
  // Returns the deadline, as the time since the request began.
  Nanos deadline_after(Nanos at, const StallWatch::Seen& seen) {
    watch_.note(seen, TimePoint(at));
    return watch_.deadline() - TimePoint();
  }

  StallWatch watch_{2s, 10s, TimePoint()};
};

TEST_F(StallWatchTest, RequestThatNeverMovesHasOnlyTheTimeout) {
  EXPECT_EQ(deadline_after(1s, {}), 2s);
}

TEST_F(StallWatchTest, AcknowledgementsCountAsProgress) {
  EXPECT_EQ(deadline_after(0s, {400, 400, true}), 2s);
  EXPECT_EQ(deadline_after(1s, {400, 300, true}), 3s);
  EXPECT_EQ(deadline_after(2s, {400, 300, true}), 3s);
}

TEST_F(StallWatchTest, RelayTimeCountsOnceTheWholeBodyIsAcknowledged) {
  EXPECT_EQ(deadline_after(0s, {200, 0, false}), 2s);
  EXPECT_EQ(deadline_after(1s, {400, 0, true}), 13s);
}

TEST(StallWatchWithoutTimeoutTest, HasNoDeadline) {
  EXPECT_EQ(StallWatch(0s, 10s, TimePoint()).deadline(), TimePoint::max());
}

}  // namespace
}  // namespace rqlite::curl
