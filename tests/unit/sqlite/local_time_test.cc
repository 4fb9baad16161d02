#include "storage/sqlite/local_time.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sqlite/connection_fixture.h"

namespace rqlite::sqlite {
namespace {

class LocalTimeTest : public ConnectionTest {};

TEST_F(LocalTimeTest, EachConnectionHasItsOwnZone) {
  constexpr const char* kSql = "SELECT datetime('2026-12-31 23:30', 'localtime')";
  writer().set_time_zone(*TimeZone::named("Asia/Kolkata"));
  EXPECT_EQ(apply(kSql), "2027-01-01 05:00:00");
  EXPECT_EQ(run(replica_.reader(), kSql), "2026-12-31 23:30:00");
}

TEST_F(LocalTimeTest, DefaultsAndTheWayBackUseTheZone) {
  writer().set_time_zone(*TimeZone::named("Europe/Berlin"));
  apply("CREATE TABLE t(at DEFAULT (datetime('now', 'localtime'))); INSERT INTO t DEFAULT VALUES");
  EXPECT_EQ(apply("SELECT at, datetime(at, 'utc') FROM t"),
            "2021-10-22 21:39:32|2021-10-22 19:39:32");
}

TEST_F(LocalTimeTest, AZoneWithoutOffsetsFailsOnlyTheStatementsThatNeedIt) {
  writer().set_time_zone(TimeZone::without_offsets("EST5"));
  EXPECT_THAT(apply("SELECT date('now', 'localtime')"),
              testing::AllOf(testing::HasSubstr(R"("EST5")"), testing::HasSubstr("-time-zone")));
  EXPECT_EQ(replica_.fault(), Fault::kStatement);
  EXPECT_EQ(apply("SELECT date('now')"), "2021-10-22");
}

}  // namespace
}  // namespace rqlite::sqlite
