#include "storage/snapshot/schedule.h"

#include <gtest/gtest.h>

#include <chrono>

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;

class SnapshotScheduleTest : public ::testing::Test {
 protected:
  bool wants(Nanos at, const Schedule::Backlog& backlog) {
    return schedule_.wants_snapshot(TimePoint(at), backlog);
  }

  SnapshotOptions options_{
      .urgent_wal_bytes = 100, .entries_max = 5, .wal_bytes_max = 10, .interval = 10s};
  Schedule schedule_{options_, TimePoint()};
};

TEST_F(SnapshotScheduleTest, UsualThresholdsCountOnceInEachInterval) {
  EXPECT_FALSE(wants(9s, {.entries = 5}));
  EXPECT_FALSE(wants(10s, {.entries = 4, .wal_bytes = 9}));
  EXPECT_TRUE(wants(10s, {.entries = 5}));
  EXPECT_TRUE(wants(10s, {.entries = 1, .wal_bytes = 10}));
  EXPECT_TRUE(schedule_.advance(TimePoint(10s)));
  EXPECT_FALSE(wants(19s, {.entries = 5}));
}

TEST_F(SnapshotScheduleTest, RequestWaitsOnlyAfterAFailedAttempt) {
  const Schedule::Backlog requested{.entries = 1, .is_requested = true};
  EXPECT_TRUE(wants(0s, requested));
  schedule_.retry_at(TimePoint(1s));
  EXPECT_FALSE(wants(0s, requested));
  EXPECT_TRUE(wants(1s, requested));
}

TEST_F(SnapshotScheduleTest, EachUsualThresholdWaitsForItsAge) {
  options_.entries_count_after = 5min;
  options_.wal_counts_after = 10min;
  schedule_.note_taken(TimePoint(1h));
  EXPECT_FALSE(wants(1h + 299s, {.entries = 5, .wal_bytes = 99}));
  EXPECT_TRUE(wants(1h + 5min, {.entries = 5}));
  EXPECT_FALSE(wants(1h + 599s, {.entries = 4, .wal_bytes = 99}));
  EXPECT_TRUE(wants(1h + 10min, {.entries = 4, .wal_bytes = 10}));
  EXPECT_FALSE(wants(24h, {.entries = 4, .wal_bytes = 9}));
}

TEST_F(SnapshotScheduleTest, DatabaseThatHasShrunkWaitsOnlyForTheNextCheck) {
  options_.wal_counts_after = 10min;
  EXPECT_FALSE(wants(9s, {.entries = 1, .surplus_bytes = 10}));
  EXPECT_FALSE(wants(10s, {.entries = 1, .surplus_bytes = 9}));
  EXPECT_TRUE(wants(10s, {.entries = 1, .surplus_bytes = 10}));
}

TEST_F(SnapshotScheduleTest, WalGrowsToItsShareUnlessTheOperatorHasSetItsSize) {
  schedule_.set_wal_share(1000);
  EXPECT_TRUE(wants(0s, {.entries = 1, .wal_bytes = 100}));
  options_.replay_max = 2s;
  EXPECT_FALSE(wants(0s, {.entries = 1, .wal_bytes = 999}));
  EXPECT_TRUE(wants(0s, {.entries = 1, .wal_bytes = 1000}));
}

TEST_F(SnapshotScheduleTest, ManyViewsKeepTheWalSmall) {
  options_.replay_max = 2s;
  schedule_.set_wal_share(1000);
  schedule_.note_view(200);
  EXPECT_FALSE(wants(0s, {.entries = 1, .wal_bytes = 99}));
  EXPECT_TRUE(wants(0s, {.entries = 1, .wal_bytes = 200}));
  EXPECT_FALSE(wants(0s, {.entries = 1, .wal_bytes = 201}));
  schedule_.note_taken(TimePoint());
  EXPECT_FALSE(wants(0s, {.entries = 1, .wal_bytes = 200}));
}

TEST_F(SnapshotScheduleTest, LongReplayWantsASnapshotUntilOneIsTaken) {
  options_.replay_max = 2s;
  schedule_.note_applied({}, 1, 1999ms);
  EXPECT_FALSE(wants(0s, {.entries = 1}));
  schedule_.note_applied({}, 1, 1ms);
  schedule_.note_begun();
  schedule_.retry_at(TimePoint(1s));
  EXPECT_TRUE(wants(1s, {.entries = 1}));
  schedule_.note_taken(TimePoint(1s));
  EXPECT_FALSE(wants(1s, {.entries = 1}));
}

TEST_F(SnapshotScheduleTest, ChangesWantASnapshotOnceTheNodeIsIdle) {
  options_.idle_max = 1min;
  schedule_.note_written(TimePoint(1h));
  schedule_.note_written(TimePoint(1h + 50s));
  schedule_.note_applied(TimePoint(1h + 100s), 1, {});  // such as a strong read
  EXPECT_FALSE(wants(1h + 109s, {.entries = 2, .wal_bytes = 1}));
  EXPECT_TRUE(wants(1h + 110s, {.entries = 2, .wal_bytes = 1}));
  EXPECT_FALSE(wants(2h, {.entries = 2})) << "these entries have changed nothing";
}

TEST_F(SnapshotScheduleTest, ATrickleOfWritesWantsASnapshotWhenItsFirstIsOld) {
  options_.age_max = 10min;
  schedule_.note_applied(TimePoint(1h), 1, {});
  schedule_.note_applied(TimePoint(1h + 9min), 1, {});
  EXPECT_FALSE(wants(1h + 599s, {.entries = 2, .wal_bytes = 1}));
  EXPECT_TRUE(wants(1h + 10min, {.entries = 2, .wal_bytes = 1}));
  schedule_.note_taken(TimePoint(1h + 10min));
  schedule_.note_applied(TimePoint(2h), 1, {});
  EXPECT_FALSE(wants(2h + 1min, {.entries = 1, .wal_bytes = 1}));
}

}  // namespace
}  // namespace rqlite::snapshot
