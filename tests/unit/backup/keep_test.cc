#include "services/backup/keep.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "services/backup/object_names.h"

namespace rqlite::backup {
namespace {

// One letter for each of `times`, such as "2026-07-05T12:00": the backup stays with its `w`rites,
// stays `a`lone, or is deleted.
std::string fates(const Keep& keep, const std::vector<std::string>& times) {
  std::vector<WallTime> parsed;
  parsed.reserve(times.size());
  for (const std::string& each : times) parsed.push_back(*parse_time(each + ":00Z"));
  std::string letters;
  for (const Fate fate : fates_of(parsed, keep)) letters += "wa-"[static_cast<int>(fate)];
  return letters;
}

TEST(KeepTest, LastKeepsTheNewest) {
  EXPECT_EQ(fates({.last = 2}, {"2026-07-05T12:02", "2026-07-05T12:01", "2026-07-05T12:00"}),
            "ww-");
  EXPECT_EQ(fates({.last = 2}, {}), "");
}

TEST(KeepTest, TierKeepsTheLastBackupOfEachPeriod) {
  EXPECT_EQ(fates({.hourly = 2}, {"2026-07-05T12:30", "2026-07-05T12:00", "2026-07-05T11:59",
                                  "2026-07-05T11:00", "2026-07-05T10:59"}),
            "w-w--");
  EXPECT_EQ(fates({.daily = 2}, {"2026-07-05T12:00", "2026-07-05T00:00", "2026-07-04T23:59"}),
            "w-w");
  EXPECT_EQ(fates({.monthly = 2}, {"2026-07-31T12:00", "2026-07-01T00:00", "2026-06-30T23:59"}),
            "w-w");
  EXPECT_EQ(fates({.yearly = 2}, {"2026-12-31T12:00", "2026-01-01T00:00", "2025-12-31T23:59"}),
            "w-w");
}

TEST(KeepTest, WeeksBeginOnMonday) {
  EXPECT_EQ(fates({.weekly = 2}, {"2026-07-12T23:59", "2026-07-06T00:00", "2026-07-05T23:59"}),
            "w-w");
}

TEST(KeepTest, PeriodsWithoutABackupDoNotCount) {
  EXPECT_EQ(fates({.daily = 2}, {"2026-07-05T12:00", "2025-07-05T12:00", "2024-07-05T12:00"}),
            "ww-");
}

TEST(KeepTest, OnlyTheFinestTierKeepsWrites) {
  EXPECT_EQ(fates({.hourly = 2, .daily = 3},
                  {"2026-07-05T00:00", "2026-07-04T23:00", "2026-07-04T22:00", "2026-07-03T23:00"}),
            "ww-a");
}

TEST(KeepTest, BackupThatWasJustStoredStaysEvenIfTheClockWentBack) {
  EXPECT_EQ(fates({.last = 1}, {"2026-01-01T00:00", "2026-01-03T00:00"}), "w-");
  EXPECT_EQ(fates({.daily = 2}, {"2026-01-01T00:00", "2026-01-03T00:00", "2026-01-01T12:00"}),
            "ww-");
}

}  // namespace
}  // namespace rqlite::backup
