#include "tools/csv/column_type.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <string_view>

namespace rqlite::csv {
namespace {

std::string_view type_for(std::initializer_list<std::string_view> values) {
  ColumnType type;
  for (const std::string_view each : values) type.add(each);
  return type.name();
}

TEST(ColumnTypeTest, PlainNumbersGetANumericType) {
  EXPECT_EQ(type_for({"0", "-5", "9223372036854775807"}), "INTEGER");
  EXPECT_EQ(type_for({"100", "9.50", "-0.00001", "1e-05", "0.30000000000000004"}), "REAL");
  EXPECT_EQ(type_for({"1.5E-05", "1.50E+11", "1E+05"}), "REAL");
  EXPECT_EQ(type_for({".6", "-.25"}), "REAL");
}

TEST(ColumnTypeTest, OneValueThatWouldChangeKeepsTheColumnText) {
  for (const char* value : {"007", ".", "-.", "+49", "12E3", "1E5", "1.5E", "0x10", " 1", "1,5", "",
                            "inf", "nan", "123456789012345678901"}) {
    EXPECT_EQ(type_for({"1", value, "2"}), "TEXT") << value;
  }
  EXPECT_EQ(type_for({"9007199254740993", "0.5"}), "TEXT");
  EXPECT_EQ(type_for({}), "TEXT");
}

}  // namespace
}  // namespace rqlite::csv
