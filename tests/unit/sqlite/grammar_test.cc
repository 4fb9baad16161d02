#include "storage/sqlite/text/grammar.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace rqlite::sqlite {
namespace {

// Line by line, as a script comes.
Grammar grammar_after(std::string_view text) {
  Grammar grammar;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    grammar.add(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return grammar;
}

TEST(GrammarTest, ASemicolonEndsAStatement) {
  for (const char* sql :
       {"SELECT 1;", "SELECT ';' ; -- done", "a; b;", "SELECT (;", "SELECT 'it''s;\n;''\n;'\n;",
        "SELECT 1 /* a;\n/; */\n;", "SELECT 1 -- '\n;",
        "CREATE TRIGGER t AFTER INSERT ON a BEGIN\nSELECT CASE WHEN 1 THEN 2 END;\nEND;"}) {
    EXPECT_TRUE(grammar_after(sql).is_empty()) << sql;
  }
  for (const char* sql :
       {"SELECT 1", "SELECT ';", "SELECT 1 -- ;", "/* ;", "/*\n/ ;", "a; b", "SELECT [a\n;",
        "SELECT x'\n;", "EXPLAIN CREATE TEMP TRIGGER t AFTER INSERT ON a BEGIN DELETE FROM b;"}) {
    EXPECT_FALSE(grammar_after(sql).is_empty()) << sql;
  }
}

TEST(GrammarTest, CompleteStatements) {
  for (const char* sql :
       {"SELECT * FROM foo", "BEGIN", "a; SELECT 1", "SELECT 'a\nb'", "SELECT 1_000", "VALUES(1)",
        "DELETE FROM t ORDER BY a DESC LIMIT 1, 2", "UPDATE t SET a = 1 RETURNING a LIMIT 1",
        "SELECT sum(a) FILTER (WHERE a) OVER w FROM t WINDOW w AS ()", "SELECT over, filter FROM t",
        "EXPLAIN QUERY PLAN DELETE FROM t LIMIT 1",
        "CREATE VIRTUAL TABLE f USING fts5(a, tokenize = 'porter')",
        "CREATE TRIGGER t AFTER INSERT ON a BEGIN DELETE FROM b; END"}) {
    EXPECT_TRUE(grammar_after(sql).is_complete()) << sql;
  }
}

TEST(GrammarTest, WindowKeywordsMayBeAliases) {
  for (const char* sql :
       {"SELECT sum(a > 1) over, sum(a < 1) under FROM t", "SELECT lower(a) filter",
        "SELECT a / 60 window\nFROM t window\nWHERE a", "SELECT sum(a) OVER\nover over"}) {
    EXPECT_TRUE(grammar_after(sql).is_complete()) << sql;
  }
}

TEST(GrammarTest, ReadingsDoNotMultiply) {
  Grammar grammar = grammar_after("CREATE VIRTUAL TABLE v USING m(");
  for (int i = 0; i < 1000; i++) grammar.add("over (window) filter");
  EXPECT_EQ(grammar.fit_of(");"), Grammar::Fit::kAll);
}

TEST(GrammarTest, KnowsAlterColumnOfLibsql) {
  for (const char* sql : {"ALTER TABLE t ALTER COLUMN a TO a text NOT NULL DEFAULT 'x'",
                          "EXPLAIN ALTER TABLE main.t ALTER 'a'\nTO a",
                          "ALTER TABLE t RENAME a TO b", "ALTER TABLE t ALTER a SET NOT NULL"}) {
    EXPECT_TRUE(grammar_after(sql).is_complete()) << sql;
  }
  EXPECT_FALSE(grammar_after("ALTER TABLE t ALTER a TO").is_complete());
  EXPECT_FALSE(grammar_after("ALTER TABLE t ALTER a TO").is_broken());
  EXPECT_TRUE(grammar_after("ALTER TABLE t ALTER a TO a TO a").is_broken());
  EXPECT_TRUE(grammar_after("ALTER TABLE t DROP a TO a").is_broken());
}

TEST(GrammarTest, IncompleteStatementsAreNotBroken) {
  for (const char* sql :
       {"SELECT a,", "ALTER TABLE t", "INSERT INTO t(a)", "WITH c AS (SELECT 1)", "SELECT 'a",
        "SELECT 1 /*", "DELETE FROM t ORDER BY", "ROLLBACK TO",
        "CREATE TRIGGER t AFTER INSERT ON a BEGIN SELECT CASE WHEN 1 THEN 2 END"}) {
    EXPECT_FALSE(grammar_after(sql).is_complete()) << sql;
    EXPECT_FALSE(grammar_after(sql).is_broken()) << sql;
  }
}

TEST(GrammarTest, SyntaxErrorsBreakAStatement) {
  using namespace std::string_view_literals;
  for (const std::string_view sql :
       {"SELEC"sv, "SELECT 1 2"sv, "DELETE FROM t WHRE"sv, "SELECT 1\0"sv, "SELECT \\"sv}) {
    EXPECT_TRUE(grammar_after(sql).is_broken()) << sql;
  }
}

TEST(GrammarTest, OnlyItsOwnConditionLimitsAChange) {
  for (const char* sql : {"DELETE FROM t", "UPDATE t SET a = (SELECT 1 WHERE b)",
                          "WITH c AS (SELECT 1 WHERE 1) DELETE FROM t"}) {
    EXPECT_TRUE(grammar_after(sql).changes_all_rows()) << sql;
  }
  for (const char* sql : {"DELETE FROM t WHERE a", "DELETE FROM t; SELECT 1",
                          "CREATE TABLE c(p REFERENCES t ON DELETE CASCADE)"}) {
    EXPECT_FALSE(grammar_after(sql).changes_all_rows()) << sql;
  }
}

TEST(GrammarTest, HowMuchOfALineFits) {
  const Grammar statement = grammar_after("DELETE FROM t WHERE a");
  EXPECT_EQ(statement.fit_of("-- why\n> 2; garbage"), Grammar::Fit::kAll);
  EXPECT_EQ(statement.fit_of("> > 2"), Grammar::Fit::kPart);
  EXPECT_EQ(statement.fit_of("SELECT 1"), Grammar::Fit::kNothing);
  EXPECT_EQ(Grammar().fit_of(";"), Grammar::Fit::kNothing);
}

}  // namespace
}  // namespace rqlite::sqlite
