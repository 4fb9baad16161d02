#include "common/base/date_time.h"

#include <gtest/gtest.h>

namespace rqlite {
namespace {

using namespace std::chrono_literals;

constexpr WallTime kTime(784887151s);

TEST(DateTimeTest, TimesAreWrittenInUtcAndRoundedDown) {
  EXPECT_EQ(format_time(kTime + 999ms), "1994-11-15T08:12:31Z");
  EXPECT_EQ(format_time(kTime, kHttpDate), "Tue, 15 Nov 1994 08:12:31 GMT");
  EXPECT_EQ(format_unix_milliseconds(784887151007), "1994-11-15T08:12:31.007Z");
  EXPECT_EQ(format_unix_milliseconds(-1), "1969-12-31T23:59:59.999Z");
}

TEST(DateTimeTest, OnlyTheStandardHttpDateIsRead) {
  EXPECT_EQ(parse_http_date("Tue, 15 Nov 1994 08:12:31 GMT"), kTime);
  for (const char* other :
       {"", "Tue, 15 Nov 1994 08:12:31", "Tue, 15 Nov 1994 08:12:31 GMT+1", "784887151",
        "Tuesday, 15-Nov-94 08:12:31 GMT", "Fri, 31 Dec 9999 23:59:59 GMT"}) {
    EXPECT_EQ(parse_http_date(other), std::nullopt) << other;
  }
}

}  // namespace
}  // namespace rqlite
