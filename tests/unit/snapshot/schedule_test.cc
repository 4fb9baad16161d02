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

  const SnapshotOptions options_{
      .entries_max = 5, .wal_bytes_max = 10, .interval = 10s, .urgent_wal_bytes = 100};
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

TEST_F(SnapshotScheduleTest, WalGrowsOnlyWhileTheReplayStaysShort) {
  schedule_.let_wal_grow(1000);
  EXPECT_FALSE(wants(1h, {.entries = 1, .wal_bytes = 999}));
  EXPECT_TRUE(wants(0s, {.entries = 1, .wal_bytes = 1000}));
  schedule_.note_applied(1, options_.grown_replay_max);
  EXPECT_TRUE(wants(0s, {.entries = 1, .wal_bytes = 100}));
}

}  // namespace
}  // namespace rqlite::snapshot
