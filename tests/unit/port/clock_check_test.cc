#include "cluster/port/clock_check.h"

#include <gtest/gtest.h>

namespace rqlite::port {
namespace {

using namespace std::chrono_literals;

constexpr raft::RaftId kOther(2);
constexpr raft::RaftId kThird(3);
const WallTime kNow = WallTime(784887151s);  // 15 November 1994, 08:12:31

TEST(ClockCheckTest, EqualClocksAreNotReported) {
  ClockCheck check;
  EXPECT_EQ(check.heard(kOther, kNow, kNow, kNow), std::nullopt);
  // A slow answer says nothing of the clock.
  EXPECT_EQ(check.heard(kOther, kNow, kNow - 1min, kNow + 1min), std::nullopt);
  EXPECT_EQ(check.heard(kOther, kNow, kNow + 9s, kNow + 9s), std::nullopt);
}

TEST(ClockCheckTest, DifferenceIsToldOnceForEachMember) {
  ClockCheck check;
  EXPECT_EQ(check.heard(kOther, kNow + 1h, kNow, kNow), 1h);
  EXPECT_EQ(check.heard(kOther, kNow + 1h + 2s, kNow, kNow), std::nullopt);
  EXPECT_EQ(check.heard(kThird, kNow - 1h, kNow + 1s, kNow + 1s), -1h);
  EXPECT_EQ(check.heard(kOther, kNow + 2h, kNow, kNow), 2h);
}

TEST(ClockCheckTest, EndOfADifferenceIsTold) {
  ClockCheck check;
  EXPECT_EQ(check.heard(kOther, kNow + 1h, kNow, kNow), 1h);
  EXPECT_EQ(check.heard(kOther, kNow, kNow, kNow), 0s);
  EXPECT_EQ(check.heard(kOther, kNow, kNow, kNow), std::nullopt);
}

TEST(ClockCheckTest, AsksPeriodically) {
  ClockCheck check;
  const TimePoint start(1h);
  EXPECT_TRUE(check.is_due(start));
  EXPECT_FALSE(check.is_due(start + 59s));
  EXPECT_TRUE(check.is_due(start + 1min));
}

}  // namespace
}  // namespace rqlite::port
