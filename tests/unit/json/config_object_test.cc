#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/json/config.h"

namespace rqlite {
namespace {

ConfigObject parse_object(BytesView json) {
  Result<ConfigObject> object = ConfigObject::parse(json);
  EXPECT_TRUE(object.ok()) << object.error().text();
  return *std::move(object);
}

TEST(ConfigObjectTest, PresentMembersAreSet) {
  const ConfigObject object = parse_object(
      R"({"name":"a\u0062","on":true,"count":-7,"part":0.5,"list":["x","y"],"in":{"name":"c"}})");
  std::string name;
  bool on = false;
  std::int64_t count = 0;
  double part = 0;
  std::vector<std::string> list;
  EXPECT_TRUE(object.read("name", name).ok());
  EXPECT_TRUE(object.read("on", on).ok());
  EXPECT_TRUE(object.read("count", count).ok());
  EXPECT_TRUE(object.read("part", part).ok());
  EXPECT_TRUE(object.read("list", list).ok());
  EXPECT_EQ(name, "ab");
  EXPECT_TRUE(on);
  EXPECT_EQ(count, -7);
  EXPECT_EQ(part, 0.5);
  EXPECT_EQ(list, (std::vector<std::string>{"x", "y"}));
  EXPECT_TRUE(object.object("in")->read("name", name).ok());
  EXPECT_EQ(name, "c");
}

TEST(ConfigObjectTest, AListOfObjectsIsRead) {
  const ConfigObject object =
      parse_object(R"({"items":[{"name":"a"},{"name":"b"}],"n":[1],"t":1})");
  std::string names;
  const Result<std::vector<ConfigObject>> items = object.objects("items");
  for (const ConfigObject& item : *items) {
    std::string name;
    EXPECT_TRUE(item.read("name", name).ok());
    names += name;
  }
  EXPECT_EQ(names, "ab");
  EXPECT_TRUE(object.has("items"));
  EXPECT_FALSE(object.has("none"));
  EXPECT_TRUE(object.objects("none")->empty());
  EXPECT_EQ(object.objects("n").error().text(), "n is not a list of objects");
  EXPECT_EQ(object.objects("t").error().text(), "t is not a list");
}

TEST(ConfigObjectTest, MissingMembersAreUnchanged) {
  for (const char* json : {"", " \n", "null", "{}", R"({"name":null,"other":[{}]})"}) {
    std::string name = "before";
    EXPECT_TRUE(parse_object(json).read("name", name).ok());
    EXPECT_TRUE(parse_object(json).object("name")->read("name", name).ok());
    EXPECT_EQ(name, "before");
  }
}

TEST(ConfigObjectTest, NamesAreMatchedInAnyCaseAndTheLastCounts) {
  std::string name;
  EXPECT_TRUE(parse_object(R"({"name":"a","NAME":"b","names":"c"})").read("Name", name).ok());
  EXPECT_EQ(name, "b");
}

TEST(ConfigObjectTest, WrongTypeIsAnError) {
  const ConfigObject object = parse_object(R"({"t":"5s","n":1.5,"l":["a",1]})");
  std::int64_t number = 3;
  std::string text;
  bool on = false;
  std::vector<std::string> list;
  EXPECT_EQ(object.read("t", number).text(), "t is not a whole number");
  EXPECT_EQ(object.read("n", number).text(), "n is not a whole number");
  EXPECT_EQ(object.read("n", text).text(), "n is not a string");
  EXPECT_EQ(object.read("t", on).text(), "t is not true or false");
  EXPECT_EQ(object.read("t", list).text(), "t is not a list");
  EXPECT_EQ(object.read("l", list).text(), "l is not a list of strings");
  EXPECT_EQ(object.object("t").error().text(), "t is not an object");
  EXPECT_EQ(number, 3);
}

TEST(ConfigObjectTest, NonObjectIsRefused) {
  EXPECT_EQ(ConfigObject::parse("[]").error().text(), "invalid JSON: not an object");
  EXPECT_TRUE(ConfigObject::parse("{\"a\"").error().text().starts_with("invalid JSON: "));
  EXPECT_FALSE(ConfigObject::parse("/etc/disco.json").ok());
  EXPECT_FALSE(ConfigObject::parse("{} {}").ok());
}

TEST(ConfigObjectTest, KeysThatNobodyAskedForAreMistakes) {
  const Result<ConfigObject> object = ConfigObject::parse(
      R"({"Keep":1,"timestamps":true,"old":null,"sub":{"bucket":"b","path":"p","regi\non":"r"}})");
  std::string text;
  EXPECT_TRUE(object->has("keep"));
  EXPECT_FALSE(object->has("timestamp"));
  object->allow({"old"});
  EXPECT_TRUE(object->object("sub")->read("bucket", text).ok());
  object->object("sub")->allow({"path", "region"});
  EXPECT_EQ(
      object->check_keys().text(),
      R"(unknown key "timestamps": correct or remove it; the closest known key is "timestamp")"
      "\n"
      R"(sub: unknown key "regi\non": correct or remove it; the closest known key is "region")");
}

TEST(ConfigObjectTest, CommentsAndNullsAreNoMistakes) {
  EXPECT_TRUE(parse_object(R"({"_a":1,"#":"x","//":"x","//":"y","Comment":"x","old":null})")
                  .check_keys()
                  .ok());
}

TEST(ConfigObjectTest, RepeatedKeyIsAMistake) {
  const ConfigObject object = parse_object(R"({"keep":1,"Keep":2})");
  object.allow({"keep"});
  EXPECT_EQ(object.check_keys().text(), R"(the key "Keep" is repeated: remove one of the two)");
}

TEST(ConfigObjectTest, ProtectionMayBeAbsentButNotEmpty) {
  std::string filter;
  EXPECT_TRUE(parse_object("{}").read_protection("filter", filter).ok());
  EXPECT_FALSE(parse_object(R"({"filter":null})").read_protection("filter", filter).ok());
  EXPECT_EQ(parse_object(R"({"filter":""})").read_protection("filter", filter).text(),
            "filter is empty: give it a value, or remove the key");
}

}  // namespace
}  // namespace rqlite
