#include "common/json/json_tree.h"

#include <gtest/gtest.h>

namespace rqlite::json {
namespace {

JsonTree sample() {
  JsonTree tree;
  tree["store"]["open"] = true;
  tree["store"]["nodes"] = JsonTree::array({"a", JsonTree::null(), JsonTree()});
  tree["a<b"] = -1;
  tree["http"]["queue"]["_default"] = 18446744073709551615u;
  return tree;
}

TEST(JsonTreeTest, ObjectsKeepTheirKeysSorted) {
  EXPECT_EQ(sample().to_json(),
            R"({"a\u003cb":-1,"http":{"queue":{"_default":18446744073709551615}},)"
            R"("store":{"nodes":["a",null,{}],"open":true}})");
}

TEST(JsonTreeTest, RecordsKeepTheirOrderUnlessToldToSort) {
  JsonTree record = JsonTree::record();
  record["id"] = "n";
  record["addr"]["z"] = 0.5;
  record["addr"]["a"] = JsonTree();
  record["id"] = "m";
  EXPECT_EQ(record.to_json(), R"({"id":"m","addr":{"a":{},"z":0.5}})");
  EXPECT_EQ(record.to_json(JsonTree::Records::kSorted), R"({"addr":{"a":{},"z":0.5},"id":"m"})");
  EXPECT_EQ(record.at("addr.z").to_json(), "0.5");
  EXPECT_EQ(JsonTree::array({record}).to_json(JsonTree::Records::kSorted),
            R"([{"addr":{"a":{},"z":0.5},"id":"m"}])");
}

TEST(JsonTreeTest, IsAnEmptyObjectToBeginWith) {
  EXPECT_EQ(JsonTree().to_json(), "{}");
  EXPECT_EQ(JsonTree::array({}).to_json(), "[]");
}

TEST(JsonTreeTest, TypeOfAValueDecidesItsJsonType) {
  const char* const pointer = "true";
  EXPECT_EQ(JsonTree::array({"", pointer, std::string("1"), std::string_view("a")}).to_json(),
            R"(["","true","1","a"])");
  EXPECT_EQ(JsonTree::array({false, 0, -1, std::uint8_t{65}, 0.5}).to_json(),
            "[false,0,-1,65,0.5]");
  static_assert(!std::convertible_to<const int*, JsonTree>);
  static_assert(!std::convertible_to<std::nullptr_t, JsonTree>);
}

TEST(JsonTreeTest, FollowsAPathOfNames) {
  const JsonTree tree = sample();
  EXPECT_EQ(tree.at("").to_json(), tree.to_json());
  EXPECT_EQ(tree.at("store.open").to_json(), "true");
  EXPECT_EQ(tree.at("http.queue").to_json(), R"({"_default":18446744073709551615})");
  EXPECT_EQ(tree.at("store.nothing.here").to_json(), "{}");
  EXPECT_EQ(tree.at("store.").to_json(), "{}");
  EXPECT_EQ(tree.at(".store").to_json(), "{}");
}

TEST(JsonTreeTest, PathEndsAtNonObject) {
  EXPECT_EQ(sample().at("store.open.further").to_json(), "true");
  EXPECT_EQ(sample().at("store.nodes.0").to_json(), R"(["a",null,{}])");
}

}  // namespace
}  // namespace rqlite::json
