#include "services/backup/object_names.h"

#include <gtest/gtest.h>

#include "common/base/date_time.h"

namespace rqlite::backup {
namespace {

const WallTime kNoon = *parse_time("2026-07-05T12:34:56Z");

TEST(ObjectNamesTest, AStampComesBeforeTheLastPart) {
  EXPECT_EQ(with_stamp("backups/db.sqlite3.gz", kNoon), "backups/20260705123456_db.sqlite3.gz");
  EXPECT_EQ(with_stamp("db", kNoon), "20260705123456_db");
  EXPECT_EQ(stamp_in("backups/20260705123456_db.gz", "backups/db.gz"), kNoon);
}

TEST(ObjectNamesTest, OnlyGeneratedNamesHaveTimestamp) {
  for (const char* name : {"a/db", "a/20260705123456_other", "b/20260705123456_db",
                           "a/20260705123456-db", "a/20261305123456_db", "a/20260705126056_db",
                           "a/2026070512345x_db", "20260705123456_db", "a/x/20260705123456_db"}) {
    EXPECT_EQ(stamp_in(name, "a/db"), std::nullopt) << name;
  }
}

const std::vector<std::string> kFound = {"a/20260102000000_db", "a/20260101000000_db", "a/db",
                                         "a/20260103000000_db", "a/20260101000000_other"};

TEST(ObjectNamesTest, TheNewestUpToATimeIsFound) {
  EXPECT_EQ(newest_until(kFound, "a/db", WallTime::max()), "a/20260103000000_db");
  EXPECT_EQ(newest_until(kFound, "a/db", *parse_time("2026-01-02T00:00:00Z")),
            "a/20260102000000_db");
  EXPECT_EQ(newest_until(kFound, "a/db", *parse_time("2025-12-31T23:59:59Z")), std::nullopt);
}

TEST(ObjectNamesTest, TimesAreInUtc) {
  EXPECT_EQ(format_time(kNoon + std::chrono::milliseconds(999)), "2026-07-05T12:34:56Z");
  EXPECT_EQ(parse_time("2026-07-05T12:34:56.123Z"), kNoon);
  for (const char* text : {"", "2026-07-05", "2026-07-05T12:34:56", "2026-07-05 12:34:56Z",
                           "2026-07-05T12:34:56+02:00Z", "2026-07-05T12:34:56.Z"}) {
    EXPECT_EQ(parse_time(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace rqlite::backup
