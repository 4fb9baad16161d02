#include "storage/raft/update_schedule.h"

#include <gtest/gtest.h>

namespace rqlite::raft {
namespace {

using namespace std::chrono_literals;

constexpr TimePoint kStart{1h};

TEST(UpdateScheduleTest, AnUpdateIsDueOnceEntriesStopComing) {
  UpdateSchedule schedule(1ms);
  schedule.round_ended(kStart, /*had_proposals=*/true, /*owes_update=*/false);
  EXPECT_EQ(schedule.due(), TimePoint::max());
  schedule.round_ended(kStart, /*had_proposals=*/false, /*owes_update=*/true);
  EXPECT_EQ(schedule.due(), kStart + 1ms);
  schedule.round_ended(kStart + 500us, /*had_proposals=*/true, /*owes_update=*/true);
  EXPECT_EQ(schedule.due(), kStart + 1500us);
  schedule.updated();
  EXPECT_EQ(schedule.due(), TimePoint::max());
}

// Reads and acknowledgements must not keep the commit index from followers.
TEST(UpdateScheduleTest, OtherEventsDoNotPutAnUpdateOff) {
  UpdateSchedule schedule(1ms);
  schedule.round_ended(kStart, /*had_proposals=*/true, /*owes_update=*/true);
  schedule.round_ended(kStart + 900us, /*had_proposals=*/false, /*owes_update=*/true);
  EXPECT_EQ(schedule.due(), kStart + 1ms);
}

}  // namespace
}  // namespace rqlite::raft
