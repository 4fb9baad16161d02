#include "tools/csv/number_text.h"

#include <gtest/gtest.h>

namespace rqlite::csv {
namespace {

std::string read(std::string_view text, char decimal_separator) {
  std::string number;
  return read_number(text, decimal_separator, number) ? number : "no number";
}

TEST(NumberTextTest, NumbersAreWhatSqliteTakesForOne) {
  for (const char* text : {"1", "-1.5", "+.5", "5.", "1e5", "1.5E-3", " 7 ", "007"}) {
    EXPECT_TRUE(is_number(text)) << text;
  }
  for (const char* text : {"", "-", ".", "1,5", "1.2.3", "0x1f", "1e", "e5", "5 EUR", "NULL"}) {
    EXPECT_FALSE(is_number(text)) << text;
  }
}

TEST(NumberTextTest, WholeNumbersHaveNoDecimalsButZeros) {
  for (const char* text : {"12", "12.0", "12.", "1.5e3", " -7 "}) {
    EXPECT_TRUE(is_whole_number(text)) << text;
  }
  for (const char* text : {"1.234", "0.5", "x", ""}) EXPECT_FALSE(is_whole_number(text)) << text;
}

TEST(NumberTextTest, PeopleSeparateDecimalsAndThousands) {
  EXPECT_EQ(read("1,5", ','), "1.5");
  EXPECT_EQ(read("-1.234.567,50", ','), "-1234567.50");
  EXPECT_EQ(read("1\u00a0234,5", ','), "1234.5");
  EXPECT_EQ(read("1'234.50", '.'), "1234.50");
  EXPECT_EQ(read("1,234", '.'), "1234");
  EXPECT_EQ(read("\u22125", '.'), "-5");
  EXPECT_EQ(read("1,5e3", ','), "1.5e3");
  EXPECT_EQ(read("12", ','), "12");
}

TEST(NumberTextTest, OtherNotationsAreNoNumbers) {
  EXPECT_EQ(read("1.5", ','), "no number");
  EXPECT_EQ(read("1.23,4", ','), "no number");
  EXPECT_EQ(read("3.1415", ','), "no number");
  EXPECT_EQ(read("1234.567,5", ','), "no number");
  EXPECT_EQ(read("1,5,6", ','), "no number");
  EXPECT_EQ(read("5 EUR", ','), "no number");
  EXPECT_EQ(read("", ','), "no number");
}

TEST(NumberTextTest, FiguresAreNumbersAndDates) {
  EXPECT_TRUE(is_figure("1,5"));
  EXPECT_TRUE(is_figure("2024-01-05T10:00:00Z"));
  EXPECT_TRUE(is_figure("12 %"));
  EXPECT_FALSE(is_figure("Q1"));
  EXPECT_FALSE(is_figure("-"));
}

}  // namespace
}  // namespace rqlite::csv
