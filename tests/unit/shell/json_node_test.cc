#include "tools/shell/json_node.h"

#include <gtest/gtest.h>

namespace rqlite::shell {
namespace {

std::string shown(const Bytes& json) {
  const Result<JsonNode> node = parse_json(json);
  return node.ok() ? key_value_text(*node) : node.error().text();
}

TEST(JsonNodeTest, ObjectsAreSortedAndIndented) {
  EXPECT_EQ(shown(R"({"b":{"d":true,"c":"x"},"a":1.50,"e":{},"n":null})"),
            "a: 1.50\nb:\n  c: x\n  d: true\ne:\n");
}

TEST(JsonNodeTest, ListsStayOnOneLine) {
  EXPECT_EQ(shown(R"({"l":["a",1,[],{"k":2,"j":null}],"m":[]})"),
            "l: [a 1 [] map[j:<nil> k:2]]\nm: []\n");
}

TEST(JsonNodeTest, NumbersKeepAllDigits) {
  EXPECT_EQ(shown(R"({"a":18446744073709551616,"b":3.9e-7,"c":0.30000000000000004 })"),
            "a: 18446744073709551616\nb: 3.9e-7\nc: 0.30000000000000004\n");
}

TEST(JsonNodeTest, PathsLeadToMembers) {
  const Result<JsonNode> node = parse_json(R"({"a":{"b":{"c":"found"}}})");
  ASSERT_TRUE(node.ok());
  EXPECT_EQ(node->find_path("a.b.c")->text, "found");
  EXPECT_EQ(node->find_path("a.x.c"), nullptr);
}

TEST(JsonNodeTest, OtherTextIsAnError) {
  EXPECT_FALSE(parse_json("").ok());
  EXPECT_FALSE(parse_json("not found").ok());
  EXPECT_FALSE(parse_json("{\"a\":").ok());
}

}  // namespace
}  // namespace rqlite::shell
