#include "rqlited/start/readiness_wait.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

namespace rqlite::rqlited {
namespace {

TimePoint at_second(std::uint64_t second) { return TimePoint(std::chrono::seconds(second)); }

ReadinessWait::State store_state(bool is_ready, std::uint64_t last, std::uint64_t applied,
                                 bool is_applying = false) {
  return {is_ready, raft::Index(last), raft::Index(applied), is_applying};
}

TEST(ReadinessWaitTest, EndsAsSoonAsTheNodeIsReady) {
  ReadinessWait wait(at_second(100));
  EXPECT_FALSE(wait.is_over(store_state(false, 3, 3), at_second(100)));
  EXPECT_TRUE(wait.is_over(store_state(true, 3, 3), at_second(100)));
}

TEST(ReadinessWaitTest, FollowerReplaysWhatItHadWhenItFoundTheLeader) {
  ReadinessWait wait(at_second(0));
  EXPECT_FALSE(wait.is_over(store_state(false, 2, 1), at_second(0)));
  EXPECT_FALSE(wait.is_over(store_state(true, 5, 2), at_second(1)));
  EXPECT_FALSE(wait.is_over(store_state(true, 8, 4), at_second(2)));
  EXPECT_TRUE(wait.is_over(store_state(true, 9, 5), at_second(3)));
}

TEST(ReadinessWaitTest, TruncatedEntriesAreNotAwaited) {
  ReadinessWait wait(at_second(0));
  EXPECT_FALSE(wait.is_over(store_state(true, 9, 2), at_second(0)));
  EXPECT_TRUE(wait.is_over(store_state(true, 4, 4), at_second(1)));
}

TEST(ReadinessWaitTest, EndsIfTheNodeNeverAppliesAnEntry) {
  for (const bool is_ready : {false, true}) {
    ReadinessWait wait(at_second(100));
    EXPECT_FALSE(wait.is_over(store_state(is_ready, 5, 0), at_second(109)));
    EXPECT_TRUE(wait.is_over(store_state(is_ready, 5, 0), at_second(110)));
  }
}

TEST(ReadinessWaitTest, LastsWhileTheAppliedIndexAdvances) {
  ReadinessWait wait(at_second(0));
  for (std::uint64_t entry = 1; entry <= 100; ++entry) {
    EXPECT_FALSE(wait.is_over(store_state(false, 200, entry), at_second(9 * entry)));
  }
  EXPECT_FALSE(wait.is_over(store_state(false, 200, 100), at_second(909)));
  EXPECT_TRUE(wait.is_over(store_state(false, 200, 100), at_second(910)));
}

TEST(ReadinessWaitTest, LastsWhileALongBatchIsApplied) {
  ReadinessWait wait(at_second(0));
  EXPECT_FALSE(wait.is_over(store_state(false, 5, 0, true), at_second(100)));
  EXPECT_FALSE(wait.is_over(store_state(false, 5, 0), at_second(109)));
  EXPECT_TRUE(wait.is_over(store_state(false, 5, 0), at_second(110)));
}

}  // namespace
}  // namespace rqlite::rqlited
