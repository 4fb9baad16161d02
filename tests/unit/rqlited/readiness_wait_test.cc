#include "rqlited/readiness_wait.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

namespace rqlite::rqlited {
namespace {

TimePoint at_second(std::uint64_t second) { return TimePoint(std::chrono::seconds(second)); }

TEST(ReadinessWaitTest, EndsAsSoonAsTheNodeIsReady) {
  ReadinessWait wait(at_second(100));
  EXPECT_FALSE(wait.is_over({false, raft::Index(3)}, at_second(100)));
  EXPECT_TRUE(wait.is_over({true, raft::Index(3)}, at_second(100)));
}

TEST(ReadinessWaitTest, EndsIfTheNodeNeverAppliesAnEntry) {
  ReadinessWait wait(at_second(100));
  EXPECT_FALSE(wait.is_over({}, at_second(109)));
  EXPECT_TRUE(wait.is_over({}, at_second(110)));
}

TEST(ReadinessWaitTest, LastsWhileTheNodeAppliesEntries) {
  ReadinessWait wait(at_second(0));
  for (std::uint64_t entry = 1; entry <= 100; ++entry) {
    EXPECT_FALSE(wait.is_over({false, raft::Index(entry)}, at_second(9 * entry)));
  }
  EXPECT_FALSE(wait.is_over({false, raft::Index(100)}, at_second(909)));
  EXPECT_TRUE(wait.is_over({false, raft::Index(100)}, at_second(910)));
}

}  // namespace
}  // namespace rqlite::rqlited
