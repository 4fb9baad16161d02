#include "tools/shell/json_document.h"

#include <gtest/gtest.h>

namespace rqlite::shell {
namespace {

std::string shown(const Bytes& json) {
  const Result<JsonDocument> node = JsonDocument::parse(json);
  return node.ok() ? key_value_text(sorted_members(*node)) : node.error().text();
}

TEST(JsonDocumentTest, ObjectsAreSortedAndIndented) {
  EXPECT_EQ(shown(R"({"b":{"d":true,"c":"x"},"a":1.50,"e":{},"n":null})"),
            "a: 1.50\nb:\n  c: x\n  d: true\ne:\n");
}

TEST(JsonDocumentTest, ListsStayOnOneLine) {
  EXPECT_EQ(shown(R"({"l":["a",1,[],{"k":2,"j":null}],"m":[]})"),
            "l: [a 1 [] map[j:<nil> k:2]]\nm: []\n");
}

TEST(JsonDocumentTest, NumbersKeepAllDigits) {
  EXPECT_EQ(shown(R"({"a":18446744073709551616,"b":3.9e-7,"c":0.30000000000000004 })"),
            "a: 18446744073709551616\nb: 3.9e-7\nc: 0.30000000000000004\n");
}

TEST(JsonDocumentTest, OtherTextIsAnError) {
  EXPECT_FALSE(JsonDocument::parse("").ok());
  EXPECT_FALSE(JsonDocument::parse("not found").ok());
  EXPECT_FALSE(JsonDocument::parse("{\"a\":").ok());
}

}  // namespace
}  // namespace rqlite::shell
