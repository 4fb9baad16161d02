#include "tools/shell/history_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rqlite::shell {
namespace {

TEST(HistoryTextTest, EachWriteTakesOneLine) {
  const JsonDocument page = *JsonDocument::parse(R"({"writes":[
    {"write":"4711.37","time":"2026-12-26T10:31:07.412Z","user":"a\nb","rows":9120,"error":"full",
     "statements":["A\u001b;","B ?","C"],"parameters":[[],["1","'\r'"],[]],"truncated":true},
    {"write":"9","time":"2026-12-25T00:00:00.000Z","user":"","rows":0,"load":true}]})");
  EXPECT_EQ(writes_text(page, false), R"(write    time (UTC)           user  rows  statement
4711.37  2026-12-26 10:31:07  a\nb  9120  (error: full) A\x1b; B ? [1, '\x0d']; C...
9        2026-12-25 00:00:00  -     0     (a file replaced the database)
)");
}

TEST(HistoryTextTest, LongStatementIsCutBetweenCharacters) {
  const JsonDocument page =
      *JsonDocument::parse(R"({"writes":[{"statements":[")" + std::string(99, 'x') + R"(éé"]}]})");
  EXPECT_THAT(writes_text(page, false), ::testing::EndsWith("xé...\n"));
  EXPECT_THAT(writes_text(page, true), ::testing::EndsWith("xéé\n"));
}

TEST(HistoryTextTest, FullPreviewShowsValuesWithTheirTypes) {
  const JsonDocument preview = *JsonDocument::parse(R"({
    "tables":[{"table":"t\n","restore":1,"revert":2,"remove":3,"conflicts":4}],
    "schema":[{"action":"create","type":"index","name":"i"}],"conflict_count":4,
    "conflicts":[{"table":"t\n","key":"id=8","reason":"taken",
                  "before":{"a":null,"b":9007199254740993},"now":{"a":"NULL","b":"'\u009b"}}],
    "warnings":["slow"]})");
  EXPECT_EQ(preview_text(preview, true), R"(table  restore  revert  remove  conflicts
t\n    1        2       3       4
schema: create index i
t\n id=8: taken
  before  a=NULL, b=9007199254740993
  after   no row
  now     a='NULL', b='''\x9b'
The list shows 1 of 4 conflicts.
warning: slow
)");
}

}  // namespace
}  // namespace rqlite::shell
