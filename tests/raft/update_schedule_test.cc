#include "raft/update_schedule.h"

#include <gtest/gtest.h>

#include <string>

namespace rqlite::raft {
namespace {

using namespace std::chrono_literals;

constexpr TimePoint kStart{1h};

// A letter for each of `count` proposals: whether all followers get it, or a majority.
std::string receivers(UpdateSchedule schedule, int count, Nanos apart) {
  std::string letters;
  for (int i = 0; i < count; i++) {
    letters += schedule.propose(kStart + i * apart) == Standby::kNone ? 'A' : 'm';
  }
  return letters;
}

TEST(UpdateScheduleTest, FollowersStandByForALimitedTimeWhileEntriesComeQuickly) {
  EXPECT_EQ(receivers(UpdateSchedule({.delay = 1ms, .standby_max = 2ms}), 10, 500us), "AmmmAmmmAm");
}

TEST(UpdateScheduleTest, AllFollowersGetEntriesThatComeSlowly) {
  EXPECT_EQ(receivers(UpdateSchedule({.delay = 1ms, .standby_max = 10ms}), 4, 1ms), "AAAA");
}

TEST(UpdateScheduleTest, NoFollowerStandsByWithoutATimeForIt) {
  EXPECT_EQ(receivers(UpdateSchedule({.delay = 1ms}), 4, 0ms), "AAAA");
}

TEST(UpdateScheduleTest, AnUpdateIsDueOnceEntriesStopComing) {
  UpdateSchedule schedule({.delay = 1ms});
  schedule.round_ended(kStart, /*had_proposals=*/true, /*owes_update=*/false);
  EXPECT_EQ(schedule.due(), TimePoint::max());
  schedule.round_ended(kStart, /*had_proposals=*/false, /*owes_update=*/true);
  EXPECT_EQ(schedule.due(), kStart + 1ms);
  schedule.round_ended(kStart + 500us, /*had_proposals=*/true, /*owes_update=*/true);
  EXPECT_EQ(schedule.due(), kStart + 1500us);
  schedule.updated();
  EXPECT_EQ(schedule.due(), TimePoint::max());
}

// Reads and acknowledgements must not keep an entry from the followers that stand by.
TEST(UpdateScheduleTest, OtherEventsDoNotPutAnUpdateOff) {
  UpdateSchedule schedule({.delay = 1ms});
  schedule.round_ended(kStart, /*had_proposals=*/true, /*owes_update=*/true);
  schedule.round_ended(kStart + 900us, /*had_proposals=*/false, /*owes_update=*/true);
  EXPECT_EQ(schedule.due(), kStart + 1ms);
}

}  // namespace
}  // namespace rqlite::raft
