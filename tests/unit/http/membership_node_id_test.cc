#include <gtest/gtest.h>

#include "api/http/admin/member_commands.h"

namespace rqlite::http {
namespace {

// The id in quotes, or the error.
std::string show(const Result<std::string>& id) {
  return id.ok() ? "'" + *id + "'" : id.error().text();
}

TEST(NodeIdBodyTest, RemovalBodyMustContainOnlyAnId) {
  EXPECT_EQ(show(read_node_id(R"({"id":"a"})")), "'a'");
  EXPECT_EQ(show(read_node_id(" {\"id\" : null} \n")), "''");
  EXPECT_EQ(show(read_node_id(R"({"id":"a","id":"b"})")), "'b'");
  for (const char* body :
       {"", "null", "[]", "{}", R"({"id":1})", R"({"ID":"a"})", R"({"id":"a"} x)",
        R"({"id":"a","x":"b"})", R"({"id":"a")", R"({"id":{"id":"a"}})"}) {
    EXPECT_FALSE(read_node_id(body).ok()) << body;
  }
}

TEST(NodeIdBodyTest, TheSuccessorIsTheLastIdInAnyCase) {
  EXPECT_EQ(show(read_successor(R"({"id":"a"})")), "'a'");
  EXPECT_EQ(show(read_successor(R"({"iD":"a","x":[{"id":1}],"ID":"b"} junk)")), "'b'");
  EXPECT_EQ(show(read_successor(R"({"id":"a","Id":null})")), "''");
  for (const char* any : {"{}", "null", " null ", R"({"id":null})", R"({"x":1})"}) {
    EXPECT_EQ(show(read_successor(any)), "''") << any;
  }
}

TEST(NodeIdBodyTest, InvalidSuccessorNamesReason) {
  EXPECT_EQ(show(read_successor("")), "invalid JSON: EOF");
  EXPECT_EQ(show(read_successor("{")), "invalid JSON: unexpected EOF");
  EXPECT_EQ(show(read_successor(R"({"id":"a)")), "invalid JSON: unexpected EOF");
  EXPECT_EQ(show(read_successor("[]")), "invalid JSON: not an object");
  EXPECT_EQ(show(read_successor("\"a\"")), "invalid JSON: not an object");
  EXPECT_EQ(show(read_successor(R"({"id":1})")), "invalid JSON: id is not a string");
  EXPECT_TRUE(show(read_successor("{id}")).starts_with("invalid JSON: "));
}

}  // namespace
}  // namespace rqlite::http
