#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "execution/budget_fixture.h"

namespace rqlite::execution {
namespace {

using ::testing::AnyOf;
using ::testing::HasSubstr;

// So large that only the depth can stop a statement.
constexpr sqlite::Budget kAmpleBudget{.memory_bytes = 8'000'000'000};

// Repeats `link`, in which {0} is its number from 1, {1} that of the one before, and {2} `terms`.
std::string chain_of(int links, const std::string& link, const std::string& terms = "") {
  std::string sql;
  for (int i = 1; i <= links; i++) sql += fmt::format(fmt::runtime(link), i, i - 1, terms);
  return sql;
}

class DepthTest : public BudgetFixture {
 protected:
  std::string outcome_of(const std::string& sql) { return error_of(sql, kAmpleBudget); }
  // As after a restart.
  void forget_schema() { ASSERT_TRUE(machine_.writer().reconnect().ok()); }

  const std::string sum_ = chain_of(900, "+1");
};

INSTANTIATE_TEST_SUITE_P(Grouped, DepthTest, ::testing::Values(true));

TEST_P(DepthTest, GeneratedColumnsAddTheirDepths) {
  const auto create = [this](int columns) {
    return outcome_of("CREATE TABLE g(c0" + chain_of(columns, ", c{0} AS (c{1}{2})", sum_) + ")");
  };
  EXPECT_EQ(create(100),
            "nested too deep: the statement exceeds the limit of 5000 levels, with its views, "
            "triggers and generated columns");
  EXPECT_EQ(create(5), "");
  EXPECT_EQ(outcome_of("INSERT INTO g VALUES(1); INSERT INTO t SELECT c5 FROM g"), "");
  EXPECT_EQ(rows(), "4501|\n");
}

TEST_P(DepthTest, FlattenedSubqueriesAddTheirDepths) {
  const auto query = [this](int links) {
    return outcome_of("WITH c0(a) AS (SELECT a FROM t)" +
                      chain_of(links, ", c{0}(a) AS (SELECT a{2} FROM c{1})", sum_) +
                      fmt::format(" SELECT a FROM c{}", links));
  };
  EXPECT_THAT(query(300), HasSubstr("5000 levels"));
  EXPECT_EQ(query(5), "");
}

TEST_P(DepthTest, EveryKindOfNestingInOneTextCounts) {
  for (const auto& [before, after] : {std::pair{"(1,", ")"},
                                      {"sum(1 ORDER BY ", ")"},
                                      {"sum(1) FILTER (WHERE ", ")"},
                                      {"sum(1) OVER (PARTITION BY ", ")"},
                                      {"(SELECT 1 FROM t JOIN t ON ", ")"},
                                      {"(SELECT * FROM (SELECT ", "))"},
                                      {"(WITH c AS (SELECT ", ") SELECT 1)"}}) {
    const std::string deep = chain_of(200, before) + "1" + chain_of(200, sum_ + after);
    for (const char* use : {"SELECT {}", "CREATE VIEW v AS SELECT {}", "SELECT {} FROM FROM"}) {
      EXPECT_THAT(outcome_of(fmt::format(fmt::runtime(use), deep)), HasSubstr("5000 levels"))
          << before << use;
    }
  }
}

TEST_P(DepthTest, ViewsInsideExpressionsAddTheirDepths) {
  prepare({"CREATE VIEW l0 AS SELECT 1; CREATE VIEW r0 AS SELECT 1;" +
           chain_of(400, "CREATE VIEW l{0} AS SELECT (SELECT * FROM l{1}){2};", sum_) +
           chain_of(400,
                    "CREATE VIEW r{0} AS SELECT " + chain_of(700, "1+(") + "SELECT * FROM r{1}{2};",
                    std::string(700, ')'))});
  EXPECT_THAT(outcome_of("SELECT * FROM l400"), HasSubstr("5000 levels"));
  EXPECT_THAT(outcome_of("SELECT * FROM r400"), HasSubstr("5000 levels"));
}

TEST_P(DepthTest, LongestChainsOfSqliteStillWork) {
  prepare({"CREATE VIEW v0 AS SELECT 1 AS a; CREATE TABLE c0(a);" +
           chain_of(990, "CREATE VIEW v{0} AS SELECT a + 1 AS a FROM v{1};") +
           chain_of(990,
                    "CREATE TABLE c{0}(a); CREATE TRIGGER r{0} INSERT ON c{1} BEGIN "
                    "INSERT INTO c{0} VALUES(new.a + 1); END;")});
  EXPECT_EQ(outcome_of("INSERT INTO c0 VALUES(1)"), "");
  EXPECT_EQ(outcome_of("INSERT INTO t SELECT v990.a + c990.a FROM v990, c990"), "");
  EXPECT_EQ(rows(), "1982|\n");
}

TEST_P(DepthTest, LimitForViewsDoesNotDependOnEarlierStatements) {
  prepare({"CREATE VIEW v0 AS SELECT 1 AS a;" +
           chain_of(1001, "CREATE VIEW v{0} AS SELECT a FROM v{1};")});
  for (const int last : {997, 998, 999, 1000, 1001}) {
    const std::string insert = fmt::format("INSERT INTO t SELECT a FROM v{}", last);
    forget_schema();
    const std::string when_new = outcome_of(insert);
    EXPECT_EQ(when_new.empty(), last < 999) << last;
    EXPECT_EQ(outcome_of("SELECT a FROM v500"), "");
    EXPECT_EQ(outcome_of(insert), when_new) << last;
  }
}

// Such a table takes its columns from its content, so connecting one connects all before it.
TEST_P(DepthTest, LimitForVirtualTablesDoesNotDependOnEarlierStatements) {
  prepare({"CREATE TABLE f0(a);" +
           chain_of(6,
                    "CREATE VIEW v{0} AS SELECT 1 AS a FROM f{1}; "
                    "CREATE VIRTUAL TABLE f{0} USING fts4(content=v{0});") +
           chain_of(6, "DROP VIEW v{0}; CREATE VIEW v{0} AS SELECT (SELECT 1 FROM f{1}){2} AS a;",
                    sum_)});
  forget_schema();
  EXPECT_THAT(outcome_of("SELECT 1 FROM f6 LIMIT 0"), HasSubstr("5000 levels"));
  EXPECT_EQ(outcome_of("SELECT 1 FROM f3 LIMIT 0"), "");
  EXPECT_THAT(outcome_of("SELECT 1 FROM f6 LIMIT 0"), HasSubstr("5000 levels"));
}

TEST_P(DepthTest, LimitInARunningStatementLeavesNoPartOfATransaction) {
  const std::string deep = chain_of(7, "CREATE VIEW v{0} AS SELECT a{2} AS a FROM v{1};", sum_);
  prepare({"CREATE VIEW v0 AS SELECT 1 AS rowid, 1 AS a;" + deep,
           "CREATE VIEW c AS SELECT 1 AS rowid, a FROM v7",
           "CREATE VIRTUAL TABLE f USING fts5(a, content=c)"});
  const auto rows_after = [this](std::vector<std::string> begin, const std::string& failing) {
    prepare({"DELETE FROM t"});
    begin.back() += failing;
    begin.insert(begin.end(), {"INSERT INTO t VALUES(3)", "COMMIT"});
    EXPECT_THAT(errors({{.sql = begin}}, kAmpleBudget),
                ::testing::Contains(AnyOf(HasSubstr("5000 levels"), HasSubstr("too big"))));
    return rows();
  };
  const std::string first = "BEGIN; INSERT INTO t VALUES(1);";
  EXPECT_EQ(rows_after({first, ""}, "SELECT a FROM f"), "1|\n3|\n");
  for (const char* write :
       {"INSERT INTO t VALUES((SELECT a FROM f))", "INSERT INTO t VALUES(zeroblob(2000000000))"}) {
    EXPECT_EQ(rows_after({first, ""}, write), "") << write;
    EXPECT_EQ(rows_after({first}, write), "") << write;
  }
  // SQLite can undo this statement alone.
  const std::string create = "CREATE TABLE g(c0" + chain_of(6, ", c{0} AS (c{1}{2})", sum_) + ")";
  EXPECT_EQ(rows_after({first, ""}, create), "1|\n3|\n");
}

TEST_P(DepthTest, TableListDoesNotDependOnEarlierStatements) {
  prepare({"CREATE VIEW l0 AS SELECT 1 AS a;" +
           chain_of(8,
                    "CREATE VIEW l{0} AS SELECT (SELECT * FROM l{1}){2}; "
                    "CREATE VIEW broken{0} AS SELECT * FROM missing; "
                    "CREATE VIEW sound{0} AS SELECT 1, 2;",
                    sum_)});
  const std::string list =
      "INSERT INTO t SELECT sum(ncol) FROM pragma_table_list WHERE name GLOB '[lbs]*[0-9]'";
  forget_schema();
  EXPECT_EQ(outcome_of(list), "");
  EXPECT_EQ(outcome_of(chain_of(8, "SELECT * FROM sound{0};") + "PRAGMA table_info(l1)"), "");
  EXPECT_EQ(outcome_of(list), "");
  // Of the chain, two views are within SQLite's limit and the server's.
  EXPECT_EQ(rows(), "18|\n18|\n");
}

TEST_P(DepthTest, StatementsCannotCallEachOtherForEver) {
  prepare({"CREATE TABLE r_rowid(a, b)",
           "CREATE VIEW r_node AS SELECT 1 AS nodeno, rtreecheck('r') AS data",
           "CREATE VIEW r AS SELECT 1, 2, 3"});
  EXPECT_NE(outcome_of("INSERT INTO t SELECT rtreecheck('r')"), "");
  EXPECT_EQ(rows(), "");
}

TEST_P(DepthTest, EntriesWithoutABudgetAreAppliedAsBefore) {
  prepare({"CREATE TABLE g(c0" + chain_of(6, ", c{0} AS (c{1}{2})", sum_) + ")"});
  EXPECT_EQ(error_of("SELECT c6 FROM g", {}), "");
  EXPECT_THAT(outcome_of("SELECT c6 FROM g"), HasSubstr("5000 levels"));
}

}  // namespace
}  // namespace rqlite::execution
