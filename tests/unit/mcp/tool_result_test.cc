#include "api/mcp/tool_result.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <string>

#include "common/base/text_encoding.h"
#include "storage/execution/statement_runner.h"
#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::mcp {
namespace {

using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// With "! " before an error.
std::string told(std::string_view tool, int status, const Bytes& body,
                 const CallContext& context = {}) {
  const ToolResult result =
      result_of(*find_tool(tool), RouteResponse({status, {}, {}, body}), context);
  EXPECT_LE(result.text.size(), kResultBytesMax);
  EXPECT_TRUE(check_utf8(result.text).ok());
  return (result.is_error ? "! " : "") + result.text;
}

std::string long_text() {
  std::string text;
  while (text.size() <= kResultBytesMax) text += "€";
  return text;
}

// A response up to the end of its first result, which is too long.
Bytes long_start() { return R"({"results":[{"values":[[")" + long_text() + R"("]]})"; }

TEST(ToolResultTest, StoredWriteBeginsWithItsName) {
  EXPECT_EQ(
      told("write", 200, R"({"results":[{}],"session":"-- session 1 1 default","raft_index":7})"),
      "Stored as write 7\n{\"results\":[{}]}");
  EXPECT_THAT(told("undo", 200, R"({"write":"9","restored":1})"), StartsWith("Stored as write 9"));
  EXPECT_THAT(told("preview_undo", 200, R"({"write":"9"})"), StartsWith("{"));
}

TEST(ToolResultTest, StoredWriteIsNoErrorEvenIfThisMemberHadOne) {
  EXPECT_THAT(told("write", 200, R"({"results":[{"error":"local"}],"raft_index":7})"),
              AllOf(StartsWith("Stored as write 7"), HasSubstr("Do not repeat")));
}

TEST(ToolResultTest, ModelLearnsThatNothingOutlivesItsCall) {
  EXPECT_THAT(told("write", 200, R"({"session":"-- session 0 0 off","raft_index":7})"),
              HasSubstr("do not apply to later calls"));
  EXPECT_THAT(
      told("write", 200, R"({"undone":true,"error":")" + Bytes(execution::kLeftOpen) + "\"}"),
      HasSubstr("stored nothing.\nSend all statements of a transaction in one call"));
}

TEST(ToolResultTest, OutcomeAfterManyRowsComesFirst) {
  EXPECT_THAT(told("write", 200, long_start() + R"(],"raft_index":7})"),
              AllOf(StartsWith("Stored as write 7\n"), HasSubstr("shortened")));
  EXPECT_EQ(told("write", 200,
                 long_start() + R"(,{"error":"bad"}],"error":"e","undone":true,"raft_index":7})"),
            "! statement 2: bad\nThis call stored nothing.");
  EXPECT_THAT(told("dry_run", 200, long_start() + R"(],"changes":{"t":{"delete":9}}})"),
              HasSubstr(R"({"changes":{"t":{"delete":9}},)"));
}

TEST(ToolResultTest, LongErrorLeavesSpaceForTheOutcome) {
  EXPECT_THAT(told("write", 200, R"({"error":")" + long_text() + R"(","undone":true})"),
              HasSubstr("[shortened]\nThis call stored nothing."));
}

TEST(ToolResultTest, OutcomeIsUnknownWithoutProof) {
  const auto is_unknown = StartsWith("! The outcome is unknown");
  EXPECT_THAT(told("write", 200, R"({"results":[],"error":"any"})"), is_unknown);
  for (const char* tool : {"write", "undo"}) {
    EXPECT_THAT(told(tool, 200, "no JSON"), is_unknown);
    for (const int status : {500, 502, 504}) EXPECT_THAT(told(tool, status, "any"), is_unknown);
    for (const int status : {400, 401, 410, 413, 422, 501, 503, 507}) {
      EXPECT_THAT(told(tool, status, "any"), StartsWith("! any\nThis call stored nothing."));
    }
  }
}

TEST(ToolResultTest, RefusedRetrySaysNothingAboutItsOriginal) {
  const auto warns = HasSubstr("the earlier call may be stored");
  EXPECT_THAT(told("write", 503, "leader not found", {.has_key = true}), warns);
  EXPECT_THAT(told("write", 200, R"({"error":"e","undone":true})", {.has_key = true}), Not(warns));
}

TEST(ToolResultTest, RetryGetsOnlyTheNameOfItsOriginal) {
  const RouteResponse replayed(
      {200, {}, {{"Idempotency-Replayed", "true"}}, R"({"raft_index":7})"});
  const Tool& write = *find_tool("write");
  EXPECT_THAT(result_of(write, replayed, {}).text, StartsWith("Stored as write 7 by an earlier"));
}

TEST(ToolResultTest, TheHeaderProvesThatNothingIsStored) {
  const auto with = [](const char* outcome) {
    const RouteResponse response({200, {}, {{"X-Rqlite-Outcome", outcome}}, R"({"error":"e"})"});
    return result_of(*find_tool("write"), response, {}).text;
  };
  EXPECT_EQ(with("not-stored"), "e\nThis call stored nothing.");
  EXPECT_THAT(with("unknown"), StartsWith("The outcome is unknown"));
}

TEST(ToolResultTest, RowsCannotImitateAnOutcome) {
  const Bytes body = R"({"results":[{"values":[["\"]]}],\"error\":\"e\",\"raft_index\":1}"]]}]})";
  EXPECT_EQ(told("query", 200, body), body);
  EXPECT_EQ(told("write", 200, body), "This call had nothing to store.\n" + body);
}

TEST(ToolResultTest, RefusalNamesThePermission) {
  EXPECT_THAT(told("undo", 401, ""), HasSubstr("undo needs the permissions history and execute"));
}

TEST(ToolResultTest, LongValuesAreShortenedBeforeAnyRowIsLeftOut) {
  const auto rows = [](int count, const std::string& value) {
    Bytes body = R"({"results":[{"values":[)";
    for (int i = 0; i < count; i++)
      body += fmt::format(R"({}["{}",{}])", i > 0 ? "," : "", value, i);
    return body + "]}]}";
  };
  EXPECT_EQ(told("query", 200, rows(2, Bytes(4000, 'a'))), rows(2, Bytes(4000, 'a')));
  EXPECT_THAT(told("query", 200, rows(30, long_text())),
              AllOf(HasSubstr("Never write them back"), EndsWith(R"(€…[shortened]",29]]}]})")));
  EXPECT_THAT(told("query", 200, rows(3000, "a")),
              AllOf(StartsWith("[Only the first rows"), EndsWith(R"(]],"more_values":true}]})")));
}

TEST(ToolResultTest, WriteSaysWhenItHasChangedNoRow) {
  EXPECT_THAT(told("write", 200, R"({"results":[{}],"changes":{},"raft_index":7})"),
              HasSubstr("It has changed no row."));
  EXPECT_THAT(told("write", 200, R"({"results":[{}],"raft_index":7})"), Not(HasSubstr("no row")));
}

TEST(ToolResultTest, SchemaShowsTheMostDetailThatFits) {
  using enum sqlite::Right;
  const Bytes limits = sqlite::UserLimits::encode({{"A", {kRead, kDelete}}}, 100);
  const auto body = [](const std::string& outline, const std::string& definition) {
    return fmt::format(R"({{"results":[{{"values":[["0"]]}},{{}},{{"values":[["a"]]}},)"
                       R"({{"values":[["{}"]]}},{{"values":[["{}"]]}}]}})",
                       outline, definition);
  };
  EXPECT_THAT(told("schema", 200, body("(x)", "CREATE a"), {.rights = {limits, limits}}),
              AllOf(HasSubstr("at most 100 rows (max_rows)"), HasSubstr("Foreign keys are OFF"),
                    EndsWith("a: read, delete\n\nCREATE a;")));
  EXPECT_THAT(told("schema", 200, body("(x)", long_text()), {.has_history = false}),
              AllOf(HasSubstr("cannot write"), HasSubstr("History is OFF"), EndsWith(":\na(x)")));
  EXPECT_THAT(told("schema", 200, body(long_text(), long_text())), EndsWith(":\na"));
}

}  // namespace
}  // namespace rqlite::mcp
