#include "api/mcp/route_request.h"

#include <gmock/gmock.h>

#include <string>

namespace rqlite::mcp {
namespace {

using ::testing::HasSubstr;

// The error, or the body, or else the URL.
std::string made(std::string_view tool, const std::string& arguments) {
  const auto request = route_request(*find_tool(tool), *json::JsonView::parse(arguments));
  if (!request.ok()) return request.error().text();
  return request->body.empty() ? request->path + "?" + request->query : request->body;
}

std::string made_write(const std::string& sql, const std::string& params = "null") {
  return made("write", R"({"sql":")" + sql + R"(","params":)" + params + "}");
}

TEST(RouteRequestTest, IdOfAToolIsItsPlace) {
  for (const Tool& tool : all_tools()) EXPECT_EQ(&all_tools()[tool.id], find_tool(tool.name));
}

TEST(RouteRequestTest, EachStatementIsAnElement) {
  EXPECT_EQ(made_write("SELECT ';';; CREATE TRIGGER g DELETE ON t BEGIN SELECT 1; END; --", "[]"),
            R"([["SELECT ';';"],["CREATE TRIGGER g DELETE ON t BEGIN SELECT 1; END;"]])");
  EXPECT_EQ(made_write("; -- nothing"), "sql has no statement");
}

TEST(RouteRequestTest, ValuesStayAsWritten) {
  EXPECT_EQ(made_write("SELECT ?2, ?1, ?, '?'", "[1.0, 9007199254740993, null]"),
            R"([["SELECT ?2, ?1, ?, '?'",1.0,9007199254740993,null]])");
  EXPECT_EQ(made_write("SELECT :a, :a", R"({"a":1})"), R"([["SELECT :a, :a",{"a":1}]])");
}

TEST(RouteRequestTest, ValuesMustMatchThePlaceholders) {
  EXPECT_THAT(made_write("SELECT 1 IN (?)", "[1, 2]"), HasSubstr("the SQL has 1, and params 2"));
  EXPECT_THAT(made_write("SELECT 1 IN (?)", "[[1, 2]]"), HasSubstr("cannot be a list"));
  EXPECT_THAT(made_write("SELECT ?", R"([{"a":1}])"), HasSubstr("pass JSON as a string"));
  EXPECT_THAT(made_write("SELECT $2, $1", "[1, 2]"), HasSubstr("named placeholders"));
  EXPECT_THAT(made_write("SELECT :name", R"({"nmae":1})"), HasSubstr("named placeholders"));
  EXPECT_THAT(made_write("SELECT ?; SELECT 2", "[1]"), HasSubstr("single statement"));
  EXPECT_THAT(made_write("SELECT ?", "1"), HasSubstr("must be a list"));
}

TEST(RouteRequestTest, SqlThatCannotRunWholeIsRefused) {
  EXPECT_THAT(made_write("DELETE FROM t\\u0000 WHERE id = 1"), HasSubstr("NUL"));
  EXPECT_THAT(made_write("VACUUM INTO 'a.db'; DELETE FROM t"), HasSubstr("cannot run VACUUM"));
  EXPECT_THAT(made_write("ATTACH 'a.db' AS a"), HasSubstr("disallowed attach"));
}

TEST(RouteRequestTest, NoArgumentIsIgnored) {
  EXPECT_EQ(made("write", R"({"sql":"DELETE FROM t","dry_run":true})"),
            "unknown argument dry_run: write takes only sql, params, key");
  EXPECT_EQ(made("write", "null"), "the argument sql is missing");
  EXPECT_EQ(made("history", R"({"table":["t"]})"), "the argument table must be a string");
  EXPECT_THAT(made("undo", R"({"write":"7","skip":-1})"), HasSubstr("whole number"));
}

TEST(RouteRequestTest, TextStaysTextInTheUrl) {
  EXPECT_EQ(made("history", R"({"table":"a&all","user":null,"since":"","limit":"5"})"),
            "/db/history?table=a%26all&limit=5");
  EXPECT_THAT(made("undo", R"({"write":"7?skip=9"})"), HasSubstr("must be a name"));
  EXPECT_THAT(made("history", R"({"user":")" + std::string(2000, 'a') + "\"}"), HasSubstr("long"));
}

TEST(RouteRequestTest, NameOfAWriteMayBeAnIntegerButNoFraction) {
  EXPECT_EQ(made("undo", R"({"write":4711,"skip":2})"), "/db/undo/4711?skip=2");
  EXPECT_EQ(made("undo", R"({"write":4711.1})"), "the argument write must be a string");
}

TEST(RouteRequestTest, TakesWhatApplicationsMakeOfTheArguments) {
  EXPECT_EQ(made_write("SELECT ?, ?", R"("[1.0, \"a\"]")"), R"([["SELECT ?, ?",1.0,"a"]])");
  EXPECT_THAT(made_write("SELECT ?", R"("Ann")"), HasSubstr("must be a list"));
  EXPECT_EQ(made("query", R"({"sql":"SELECT 1","toolCallId":"9","params":""})"),
            R"([["SELECT 1"]])");
  EXPECT_EQ(made("undo", R"({"write":"7","whole_rows":"false"})"), "/db/undo/7?");
  EXPECT_EQ(made("undo", R"({"write":"7","whole_rows":true})"), "/db/undo/7?whole_rows=true");
  EXPECT_THAT(made("undo", R"({"write":"7","whole_rows":"no"})"), HasSubstr("true or false"));
}

TEST(RouteRequestTest, RangeCoversTheCallersWritesUnlessItNamesAUser) {
  EXPECT_EQ(made("undo", R"({"write":"7-9","skip":1})"), "/db/undo/7-9?skip=1&user=&mcp");
  EXPECT_EQ(made("preview_undo", R"({"write":"7-9","user":"app"})"), "/db/undo/7-9?user=app");
}

}  // namespace
}  // namespace rqlite::mcp
