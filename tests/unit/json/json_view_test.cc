#include "common/json/json_view.h"

#include <gtest/gtest.h>

namespace rqlite::json {
namespace {

TEST(JsonViewTest, NumbersStayAsWritten) {
  const auto numbers = JsonView::parse(" [ 1.0 , 99999999999999999999 ] ")->elements();
  ASSERT_EQ(numbers.size(), 2);
  EXPECT_EQ(numbers[0].json(), "1.0");
  EXPECT_FALSE(numbers[0].is_integer());
  EXPECT_TRUE(numbers[1].is_integer());
}

TEST(JsonViewTest, LastMemberOfANameCounts) {
  const JsonView object = *JsonView::parse(R"({"a": 1, "\u0061": {"b": "}\""}})");
  EXPECT_EQ(object["a"]["b"].string(), "}\"");
}

TEST(JsonViewTest, ValueOfAnotherTypeHasNoParts) {
  const JsonView null = *JsonView::parse("null");
  EXPECT_FALSE(null.is_missing());
  EXPECT_FALSE(null.has_value());
  EXPECT_TRUE(null["a"]["b"].is_missing());
  EXPECT_TRUE(null.elements().empty());
  EXPECT_EQ(null.string(), std::nullopt);
}

TEST(JsonViewTest, InvalidTextIsRefused) {
  for (const char* text : {"", "[1", "{} {}", "\"\xff\""}) {
    EXPECT_FALSE(JsonView::parse(text).ok()) << text;
  }
}

}  // namespace
}  // namespace rqlite::json
