#include "common/sql/statements.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace rqlite::sql {
namespace {

std::vector<std::string> statements_of(const std::string& sql) {
  std::vector<std::string> statements;
  StatementReader reader(sql);
  while (const auto each = reader.next()) statements.emplace_back(each->text);
  return statements;
}

TEST(StatementReaderTest, FindsEachStatement) {
  EXPECT_EQ(statements_of(""), std::vector<std::string>());
  EXPECT_EQ(statements_of(" ; -- none\n;"), std::vector<std::string>());
  EXPECT_EQ(statements_of("SELECT ';'; -- a;\nSELECT 2 /*;*/;;SELECT 3"),
            (std::vector<std::string>{"SELECT ';';", "SELECT 2 /*;*/;", "SELECT 3"}));
}

TEST(StatementReaderTest, ATriggerIsOneStatement) {
  const std::string body =
      " AFTER INSERT ON t BEGIN SELECT CASE 1 WHEN 1 THEN 2 END; SELECT 3; END;";
  for (const std::string& trigger : {"CREATE TRIGGER a" + body, "create temp trigger a" + body,
                                     "CREATE TEMPORARY TRIGGER a" + body}) {
    EXPECT_EQ(statements_of(trigger + "SELECT 1"), (std::vector<std::string>{trigger, "SELECT 1"}));
  }
  EXPECT_EQ(statements_of("CREATE TABLE trigger(a); END;").size(), 2u);
}

TEST(StatementsTest, AnExplainedTriggerIsOneStatement) {
  const std::string_view sql =
      "EXPLAIN QUERY PLAN CREATE TRIGGER r AFTER INSERT ON t BEGIN SELECT 1; DELETE FROM t; END;";
  EXPECT_EQ(StatementReader(sql).next().value_or(StatementReader::Statement()).text, sql);
}

TEST(StatementsTest, TemporaryObjectsAreRecognized) {
  for (const char* sql : {"CREATE TEMP TABLE k(a)", "create temporary view v AS SELECT 1",
                          "CREATE TABLE IF NOT EXISTS \"temp\" . k(a)",
                          "CREATE VIRTUAL TABLE temp.f USING fts5(a)"}) {
    EXPECT_TRUE(temporary_object_of(sql).has_value()) << sql;
  }
  for (const char* sql :
       {"CREATE TABLE temp(a)", "CREATE TABLE main.temp(a)", "DROP TABLE temp.k"}) {
    EXPECT_FALSE(temporary_object_of(sql).has_value()) << sql;
  }
}

}  // namespace
}  // namespace rqlite::sql
