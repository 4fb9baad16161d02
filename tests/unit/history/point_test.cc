#include "services/history/point.h"

#include <gtest/gtest.h>

#include "common/base/date_time.h"

namespace rqlite::history {
namespace {

TEST(PointTest, ReadsTimesInAnyZone) {
  for (const char* text :
       {"2026-12-26T10:31:00Z", "2026-12-26 10:31", "2026-12-26T11:31:00.0009+01:00",
        "2026-12-26T11:31:00 01:00", "2026-12-26t05:01-0530", "2026-12-26 10:31:00+00"}) {
    EXPECT_EQ(format_unix_milliseconds(unix_milliseconds_of(*parse_time(text))),
              "2026-12-26T10:31:00.000Z")
        << text;
  }
  EXPECT_EQ(unix_milliseconds_of(*parse_time("1970-01-01T00:00:01.25Z")), 1250);
}

TEST(PointTest, RefusesWhatIsNeitherAWriteNorATime) {
  for (const char* text :
       {"", "0", "-1", "1.", "1.0", "1.2.3", "1-2", "18446744073709551615", "10:31", "2026-02-30",
        "2026-12-26T24:00", "2026-12-26T10:31:07.Z", "2026-12-26T10:31Zx", "9999-01-01"}) {
    EXPECT_EQ(parse_target(text, false).status().code(), Code::kInvalid) << text;
  }
}

TEST(PointTest, RangeIncludesBothEnds) {
  const WriteRange range = *parse_range("7.2-9");
  EXPECT_EQ(range.first.before(), (Point{7, 1}));
  EXPECT_EQ(range.last.after(), (Point{10, 0}));
  EXPECT_FALSE(parse_range("7.2-7.1").ok());
  EXPECT_FALSE(parse_range("7-").ok());
}

}  // namespace
}  // namespace rqlite::history
