#include "storage/sqlite/functions/utc_offset.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "sqlite/connection_fixture.h"

namespace rqlite::sqlite {
namespace {

class UtcOffsetTest : public ConnectionTest {
 protected:
  std::string select(const std::string& what) { return run(replica_.reader(), "SELECT " + what); }
};

TEST_F(UtcOffsetTest, FollowsTheTimeFromRowToRow) {
  EXPECT_EQ(
      select("utc_offset(1774746000 + column1, 'Europe/Berlin') FROM (VALUES(-1), (0), (-0.5))"),
      "3600,7200,3600");
}

TEST_F(UtcOffsetTest, FollowsTheZoneFromRowToRow) {
  EXPECT_EQ(
      select("utc_offset(1774746000, column1) FROM (VALUES('Asia/Tokyo'), ('America/St_Johns'))"),
      "32400,-9000");
}

TEST_F(UtcOffsetTest, IsNullWithoutATimeOrAZone) {
  EXPECT_EQ(select("utc_offset(NULL, 'UTC'), utc_offset(0, NULL)"), "NULL|NULL");
  // Milliseconds, and a clock that has gone mad.
  EXPECT_EQ(select("utc_offset(1774746000000, 'UTC'), utc_offset(-9e999, 'UTC')"), "NULL|NULL");
}

TEST_F(UtcOffsetTest, RefusesADateAndAnUnknownZone) {
  EXPECT_THAT(select("utc_offset('2027-01-01', 'UTC')"), testing::HasSubstr("unixepoch()"));
  EXPECT_THAT(select("utc_offset(0, 'Asia/Tokio')"),
              testing::StartsWith(R"(error: unknown time zone "Asia/Tokio")"));
}

TEST_F(UtcOffsetTest, AWriteCannotCallItButMayDefineAViewWithIt) {
  EXPECT_EQ(apply("CREATE TABLE t(a); CREATE VIEW v AS SELECT utc_offset(a, 'Asia/Tokyo') FROM t;"
                  "INSERT INTO t VALUES(0); ALTER TABLE t RENAME TO u"),
            "");
  EXPECT_EQ(select("* FROM v"), "32400");
  EXPECT_EQ(apply("INSERT INTO u SELECT * FROM v"), "error: no such function: utc_offset");
}

}  // namespace
}  // namespace rqlite::sqlite
