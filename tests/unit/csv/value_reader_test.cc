#include "tools/csv/value_reader.h"

#include <gtest/gtest.h>

#include <string>

namespace rqlite::csv {
namespace {

// The value of a field, with "!" if it is not of this kind.
std::string value(ValueReader::Format format, std::string_view field,
                  ValueKind kind = ValueKind::kAny, bool is_quoted = false) {
  ValueReader reader(std::move(format));
  const Row row{.fields = {"", field}, .are_quoted = {false, is_quoted}, .line = 1};
  const ValueReader::Value value = reader.read(row, 1, kind);
  return (value.text ? std::string(*value.text) : "<null>") + (value.fits ? "" : "!");
}

TEST(ValueReaderTest, TextsStayAsTheyAre) {
  EXPECT_EQ(value({}, " 007 "), " 007 ");
  EXPECT_EQ(value({.has_blanks_after_separators = true}, " a "), "a ");
  EXPECT_EQ(value({.has_blanks_after_separators = true}, " a", ValueKind::kAny, true), " a");
}

TEST(ValueReaderTest, NullsAreNamed) {
  EXPECT_EQ(value({.nulls = {"", "NA"}}, "NA"), "<null>");
  EXPECT_EQ(value({.nulls = {"", "NA"}}, ""), "<null>");
  EXPECT_EQ(value({.nulls = {"NA"}}, "NA", ValueKind::kAny, true), "NA");
  EXPECT_EQ(value({.nulls = {"NA"}, .has_quoted_nulls = true}, "NA", ValueKind::kAny, true),
            "<null>");
}

TEST(ValueReaderTest, NumbersAreReadAsTheirFormatSays) {
  EXPECT_EQ(value({}, "1.5", ValueKind::kNumber), "1.5");
  EXPECT_EQ(value({}, "1,5", ValueKind::kNumber), "1,5!");
  EXPECT_EQ(value({}, "", ValueKind::kNumber), "!");
  EXPECT_EQ(value({.decimal_separator = ','}, "1.234,5", ValueKind::kNumber), "1234.5");
  EXPECT_EQ(value({.decimal_separator = ','}, "1.5", ValueKind::kNumber), "1.5");
  EXPECT_EQ(value({.decimal_separator = ','}, "1,5"), "1,5");
}

TEST(ValueReaderTest, EachKindHasItsTexts) {
  EXPECT_EQ(value({}, "12.0", ValueKind::kWholeNumber), "12.0");
  EXPECT_EQ(value({}, "1.234", ValueKind::kWholeNumber), "1.234!");
  EXPECT_EQ(value({.decimal_separator = ','}, "1.234", ValueKind::kWholeNumber), "1234");
  EXPECT_EQ(value({}, "True", ValueKind::kBoolean), "1");
  EXPECT_EQ(value({}, "0", ValueKind::kBoolean), "0");
  EXPECT_EQ(value({}, "yes", ValueKind::kBoolean), "yes!");
  EXPECT_EQ(value({}, "05.01.2024", ValueKind::kDate), "05.01.2024!");
  EXPECT_EQ(value({.date_order = DateOrder::kDayFirst}, "05.01.2024", ValueKind::kDate),
            "2024-01-05");
}

TEST(ValueReaderTest, AMissingFieldIsNull) {
  ValueReader reader({});
  const Row row{.fields = {"a"}, .are_quoted = {false}, .line = 1};
  EXPECT_FALSE(reader.read(row, 1, ValueKind::kNumber).text);
}

}  // namespace
}  // namespace rqlite::csv
