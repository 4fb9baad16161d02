#include "storage/snapshot/pace.h"

#include <gtest/gtest.h>

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;

TEST(PaceTest, FirstRunStopsWritesOnlyAtItsLimit) {
  Pace pace;
  pace.begin_run(TimePoint(1s), 100, 700);
  EXPECT_EQ(pace.resume_at(699), TimePoint(1s));
  EXPECT_EQ(pace.resume_at(700), TimePoint::max());
  EXPECT_FALSE(pace.is_outrun(900));
}

TEST(PaceTest, LaterRunsSpreadHalfOfTheirBytesOverTheirTime) {
  Pace pace;
  pace.begin_run(TimePoint(1s), 100, 0);
  pace.begin_run(TimePoint(2s), 400, 0);
  EXPECT_EQ(pace.resume_at(50), TimePoint(3s));
  EXPECT_EQ(pace.resume_at(200), TimePoint::max());
  EXPECT_FALSE(pace.is_outrun(299));
  EXPECT_TRUE(pace.is_outrun(300));

  pace.begin_run(TimePoint(6s), 200, 0);
  EXPECT_EQ(pace.resume_at(50), TimePoint(8s));
}

}  // namespace
}  // namespace rqlite::snapshot
