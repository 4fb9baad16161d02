#include "tools/csv/date_text.h"

#include <gtest/gtest.h>

namespace rqlite::csv {
namespace {

std::string read(std::string_view text, DateOrder order) {
  std::string date;
  return read_date(text, order, date) ? date : "no date";
}

TEST(DateTextTest, DatesAreWhatTheServerKnows) {
  for (const char* text : {"2024-02-29", "2024-01-05 9:30", "2024-01-05T10:30:00Z",
                           "2024-01-05 10:30:00.25+01:00", "1704448800"}) {
    EXPECT_TRUE(is_date(text)) << text;
  }
  for (const char* text : {"", "2023-02-29", "05.01.2024", "2024-1-5", "45296", "20240105",
                           "2024-01-05 noon", "2024-01-05T25:00"}) {
    EXPECT_FALSE(is_date(text)) << text;
  }
}

TEST(DateTextTest, PeopleWriteDatesInThreeOrders) {
  EXPECT_EQ(read("5.1.2024", DateOrder::kDayFirst), "2024-01-05");
  EXPECT_EQ(read("05/01/2024 10:30", DateOrder::kDayFirst), "2024-01-05 10:30");
  EXPECT_EQ(read("1/5/2024", DateOrder::kMonthFirst), "2024-01-05");
  EXPECT_EQ(read("2024/1/5", DateOrder::kYearFirst), "2024-01-05");
  EXPECT_EQ(read("05.01.24", DateOrder::kYearFirst), "no date");
  EXPECT_EQ(read("31/1/2024", DateOrder::kMonthFirst), "no date");
  EXPECT_EQ(read("5.1.24", DateOrder::kDayFirst), "2024-01-05");
  EXPECT_EQ(read("31.12.69", DateOrder::kDayFirst), "1969-12-31");
  EXPECT_EQ(read("5.1.202", DateOrder::kDayFirst), "no date");
  EXPECT_EQ(read("5.1.2024x", DateOrder::kDayFirst), "no date");
}

}  // namespace
}  // namespace rqlite::csv
