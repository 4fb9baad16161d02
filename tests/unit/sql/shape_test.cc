#include "common/sql/shape.h"

#include <gtest/gtest.h>

#include <string>

namespace rqlite::sql {
namespace {

using namespace std::string_literals;

Keyword first_word(std::string_view sql) { return shape_of(sql).first; }
bool is_single(std::string_view sql) { return shape_of(sql).single; }

TEST(ShapeTest, TellsWhatAStatementBeginsWith) {
  EXPECT_EQ(first_word("BEGIN IMMEDIATE"), Keyword::kBegin);
  EXPECT_EQ(first_word("commit"), Keyword::kCommit);
  EXPECT_EQ(first_word("End Transaction"), Keyword::kCommit);
  EXPECT_EQ(first_word("ROLLBACK TO a"), Keyword::kRollback);
  EXPECT_EQ(first_word("savepoint a"), Keyword::kSavepoint);
  EXPECT_EQ(first_word("RELEASE a"), Keyword::kRelease);
  EXPECT_EQ(first_word("PRAGMA user_version"), Keyword::kPragma);
  EXPECT_EQ(first_word("ATTACH 'x' AS y"), Keyword::kAttach);
  EXPECT_EQ(first_word("detach y"), Keyword::kDetach);
  EXPECT_EQ(first_word("VACUUM"), Keyword::kVacuum);
  EXPECT_EQ(first_word("EXPLAIN QUERY PLAN SELECT 1"), Keyword::kExplain);
  EXPECT_EQ(first_word("SELECT 1"), Keyword::kOther);
}

TEST(ShapeTest, LooksBehindBlanksAndCommentsAndEmptyStatements) {
  for (const char* before :
       {"", " ", "\t\r\n\f", "-- note\n", "/* BEGIN; */", "/**/", " \v", "-- a\n\v",
        "--\n--\n/* a */ ", "\xef\xbb\xbf", ";", " ;; ", ";-- a\n;"}) {
    EXPECT_EQ(first_word(before + "COMMIT"s), Keyword::kCommit) << before;
    EXPECT_TRUE(is_single(before + "COMMIT;"s)) << before;
  }
}

TEST(ShapeTest, AWordHasToEndToBeOne) {
  for (const char* text : {"COMMITTED", "COMMIT_", "\"COMMIT\"", "[COMMIT]", "`COMMIT`", "COMMIT$",
                           "COMMIT\u00e9", "x.COMMIT", "(COMMIT)"}) {
    EXPECT_EQ(first_word(text), Keyword::kOther) << text;
  }
  for (const char* text : {"COMMIT;", "COMMIT--", "COMMIT/**/", "COMMIT\n"}) {
    EXPECT_EQ(first_word(text), Keyword::kCommit) << text;
  }
}

TEST(ShapeTest, AnEmptyTextIsAnEmptyStatement) {
  for (const char* text :
       {"", " ", "-- BEGIN", "/* BEGIN", "\n/**/\n", "/*/", ";", " ; ", ";;", "; -- a"}) {
    EXPECT_EQ(first_word(text), Keyword::kNone) << text;
    EXPECT_TRUE(is_single(text)) << text;
  }
}

TEST(ShapeTest, OneStatementMayEndInASemicolonAndWhiteSpace) {
  for (const char* text : {"SELECT 1", "SELECT 1;", "SELECT 1 ; \n", "SELECT 1 -- note",
                           "SELECT 1 /* a; b */", "SELECT 1 /* unterminated;"}) {
    EXPECT_TRUE(is_single(text)) << text;
  }
}

TEST(ShapeTest, TextAfterSemicolonMakesSeveralStatements) {
  for (const char* text :
       {"SELECT 1; SELECT 2", "SELECT 1;;", ";SELECT 1;;", "SELECT 1; -- note", "SELECT 1;/**/"}) {
    EXPECT_FALSE(is_single(text)) << text;
  }
}

TEST(ShapeTest, SemicolonsInStringsAndNamesDoNotSeparate) {
  for (const char* text :
       {"SELECT ';'", "SELECT 'it''s; fine'", "SELECT \"a;b\"", "SELECT \"a\"\";\"", "SELECT `a;b`",
        "SELECT [a;b]", "SELECT [a'b;]", "SELECT x';'", "SELECT 'unterminated;",
        "SELECT [unterminated;", "SELECT '/*;*/'", "SELECT $a(;)"}) {
    EXPECT_TRUE(is_single(text)) << text;
  }
  EXPECT_TRUE(is_single("SELECT '''; SELECT 2"));
  EXPECT_FALSE(is_single("SELECT ''; SELECT 2"));
}

TEST(ShapeTest, QuotesInsideOtherThingsDoNotQuote) {
  // Each of these would hide the COMMIT from a scanner that takes the quote for an opening one.
  for (const char* text :
       {"SELECT 1 -- it's\n; COMMIT", "SELECT 1 /* it's */; COMMIT", "SELECT \"'\"; COMMIT",
        "SELECT [']; COMMIT", "SELECT `'`; COMMIT", "SELECT '--'; COMMIT", "SELECT '/*'; COMMIT",
        "INSERT INTO t VALUES($a(')); COMMIT; --'", "SELECT @a::b('); COMMIT; --'",
        "SELECT :a(\"); COMMIT; --\""}) {
    EXPECT_FALSE(is_single(text)) << text;
  }
}

TEST(WithoutEmptyEndTest, OnlyWhatIsBehindTheLastStatementGoes) {
  for (const char* end : {"", ";", "; -- c", ";;", "; /* ; */ ;\n--"}) {
    const std::string sql = "SELECT ';', 1";
    const std::string shown(without_empty_end(sql + end));
    EXPECT_EQ(shown, *end == '\0' ? sql : sql + ";") << end;
    EXPECT_EQ(without_empty_end("SELECT 0; -- a\n" + sql + end),
              "SELECT 0; -- a\n" + (*end == '\0' ? sql : sql + ";"));
  }
  for (const char* sql :
       {"", ";", "--", "; -- c", "SELECT 1 -- c; d", "SELECT 1; SELECT 2 -- c", "SELECT 1; \n"}) {
    EXPECT_EQ(without_empty_end(sql), sql);
  }
}

}  // namespace
}  // namespace rqlite::sql
