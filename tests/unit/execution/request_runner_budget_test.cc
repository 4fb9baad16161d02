// How requests end that exceed the budget of their entry.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "execution/budget_fixture.h"
#include "storage/execution/request_runner.h"

namespace rqlite::execution {
namespace {

using replica::TestEntry;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::SizeIs;

class BudgetTest : public BudgetFixture {};

INSTANTIATE_TEST_SUITE_P(Grouped, BudgetTest, ::testing::Bool());

TEST_P(BudgetTest, EndlessStatementFailsWhereverItsLoopIs) {
  prepare({"CREATE TABLE fires(a)",
           "CREATE TRIGGER r AFTER INSERT ON fires BEGIN SELECT count(*) FROM n; END",
           "CREATE VIEW no_rows AS SELECT i AS rowid, i FROM n WHERE i < 0",
           "CREATE VIRTUAL TABLE f USING fts5(i, content=no_rows)"});
  for (const char* sql : {"INSERT INTO t SELECT count(*) FROM n", "SELECT count(*) FROM n",
                          "INSERT INTO fires VALUES(1)", "INSERT INTO f(f) VALUES('rebuild')",
                          "CREATE TABLE u AS SELECT count(*) FROM n",
                          "PRAGMA cache_size=10; SELECT count(*) FROM n"}) {
    EXPECT_EQ(error_of(sql), kOutOfSteps) << sql;
  }
  EXPECT_EQ(error_of("INSERT INTO t VALUES(1)"), "");
  EXPECT_EQ(rows(), "1|\n");
}

TEST_P(BudgetTest, TriggersWithoutLoopsAreBounded) {
  std::vector<std::string> schema;
  constexpr int kDepth = 60;
  for (int i = 0; i <= kDepth; i++) {
    schema.push_back(fmt::format("CREATE VIEW v{} AS SELECT 1 AS a", i));
    const std::string twice =
        fmt::format("INSERT INTO v{0} VALUES(1); INSERT INTO v{0} VALUES(2);", i + 1);
    schema.push_back(fmt::format("CREATE TRIGGER r{0} INSTEAD OF INSERT ON v{0} BEGIN {1} END", i,
                                 i < kDepth ? twice : "SELECT 1;"));
  }
  prepare(schema);
  EXPECT_EQ(error_of("INSERT INTO v0 VALUES(1)"), kOutOfSteps);
}

TEST_P(BudgetTest, OneCallWithQuadraticWorkIsBounded) {
  const auto a_times = [](int count) { return fmt::format("printf('%.{}c', 'a')", count); };
  const auto object = [](int from) {
    return fmt::format(
        "(SELECT json_group_object('' || (i + {}), 1) FROM (SELECT i FROM n LIMIT 3000))", from);
  };
  const std::string text = a_times(400'000);
  const std::string part = a_times(40'000);
  for (const std::string& call :
       {fmt::format("instr({}, {} || 'b')", text, part),
        fmt::format("length(replace({}, {} || 'b', ''))", text, part),
        fmt::format("{} LIKE '%' || {} || 'b'", text, part),
        fmt::format("{} GLOB '*[^' || {} || ']'", text, part),
        fmt::format("trim({}, printf('%.40000c', 'b') || 'a')", text),
        fmt::format("unhex(printf('%.400000c', '-'), {} || '-')", part),
        fmt::format("length(json_patch({}, {}))", object(0), object(3000))}) {
    EXPECT_EQ(error_of("INSERT INTO t SELECT " + call), kOutOfSteps) << call;
  }
  EXPECT_EQ(error_of(fmt::format("INSERT INTO t VALUES(instr({0} || 'b', 'ab')), ({0} LIKE '%aa'), "
                                 "(length(replace({0}, {1}, 'b')))",
                                 text, part)),
            "");
  EXPECT_EQ(rows(), "1|\n10|\n400000|\n");
}

TEST_P(BudgetTest, NestedVirtualTablesAreBounded) {
  std::vector<std::string> schema = {"CREATE TABLE b(x)", "INSERT INTO b VALUES(1)",
                                     "CREATE VIRTUAL TABLE f0 USING fts5(x, content=b)"};
  for (int i = 1; i <= 20; i++) {
    schema.push_back(fmt::format("CREATE VIEW v{0} AS SELECT 1 AS id, {1} + {1} + {1} AS x", i,
                                 fmt::format("(SELECT x FROM f{})", i - 1)));
    schema.push_back(
        fmt::format("CREATE VIRTUAL TABLE f{0} USING fts5(x, content=v{0}, content_rowid=id)", i));
  }
  prepare(schema);
  EXPECT_EQ(error_of("INSERT INTO t SELECT x FROM f20", {.steps = 20'000}),
            "execute timeout: the request exceeds its limit of 20000 steps (-write-timeout)");
}

TEST_P(BudgetTest, ZeroblobsOfOneInstructionShareTheLimit) {
  prepare({"CREATE TABLE wide(a, b, c, d, e)"});
  const std::string blobs =
      "zeroblob(900000), zeroblob(900001), zeroblob(900002), zeroblob(900003)";
  const sqlite::Budget budget{.memory_bytes = 1'900'000};
  for (const std::string& sql :
       {"INSERT INTO wide VALUES(" + blobs + ", 'x')",
        "INSERT INTO t VALUES(printf('%s%s%s%s', " + blobs + ", " + blobs + "))"}) {
    EXPECT_THAT(error_of(sql, budget), HasSubstr("1.9 MB for values")) << sql;
  }
}

// To a function, a zeroblob beyond the limit must look like one for which there was no memory.
TEST_P(BudgetTest, EveryFunctionSurvivesAZeroblobBeyondTheLimit) {
  for (const char* call :
       {"hex(B)",           "quote(B)",           "unhex(B, B)",          "instr(B, B)",
        "replace(B, B, B)", "trim(B, B)",         "substr(B, 2)",         "upper(B)",
        "concat(B, B)",     "concat_ws(B, B, B)", "printf('%s%s', B, B)", "json_valid(B, 8)",
        "json_quote(B)",    "unistr(B)",          "soundex(B)",           "date(B)",
        "B LIKE B",         "group_concat(B, B)", "CAST(B AS TEXT)",      "B || B",
        "geopoly_area(B)",  "rtreedepth(B)"}) {
    for (const std::uint64_t memory : {100, 5000, 30'000}) {
      std::string sql = "SELECT ";
      for (const char c : std::string_view(call)) {
        sql += c == 'B' ? "zeroblob(20000)" : std::string(1, c);
      }
      (void)error_of(sql, {.memory_bytes = memory});
    }
  }
  EXPECT_THAT(error_of("SELECT hex(zeroblob(20000))", {.memory_bytes = 15'000}),
              HasSubstr("limit"));
  EXPECT_EQ(error_of("INSERT INTO t VALUES(1)"), "");
}

TEST_P(BudgetTest, TooManyRowsDoNotSplitATransaction) {
  const auto too_many = HasSubstr("too many rows");
  EXPECT_THAT(errors({{.sql = {"BEGIN", "INSERT INTO t VALUES('before')",
                               "INSERT INTO t SELECT i FROM n LIMIT 12 RETURNING zeroblob(100000)",
                               "INSERT INTO t VALUES('after')", "COMMIT"}}},
                     {.memory_bytes = 2'000'000}),
              ElementsAre("", "", too_many, too_many, too_many));
  EXPECT_EQ(rows(), "");
}

TEST_P(BudgetTest, TooManyRowsOfAReadDoNotChangeALaterRollback) {
  prepare({"CREATE TABLE u(a UNIQUE)"});
  EXPECT_THAT(errors({{.sql = {"SELECT zeroblob(400000) FROM n LIMIT 5", "BEGIN",
                               "INSERT OR ROLLBACK INTO u VALUES(1), (1)", "SELECT 1"},
                       .unified = true}}),
              ElementsAre(HasSubstr("too many rows"), "", HasSubstr("UNIQUE"), ""));
}

TEST_P(BudgetTest, LongTextsThatAreReadAsNumbersCount) {
  EXPECT_EQ(error_of("INSERT INTO t SELECT sum(x + i) FROM (SELECT i FROM n LIMIT 1000), "
                     "(SELECT printf('%.400000c', '1') AS x LIMIT 1)"),
            kOutOfSteps);
}

TEST_P(BudgetTest, CopiedNamesCountInCompilingAndCommentsPayNothing) {
  const auto doubled = [](const std::string& name, int times) {
    std::string with = "WITH c0 AS (SELECT 1 AS " + name + ")";
    for (int i = 1; i <= times; i++) {
      with += fmt::format(", c{0} AS (SELECT 1 FROM c{1} UNION ALL SELECT 1 FROM c{1})", i, i - 1);
    }
    return with + fmt::format(" SELECT count(*) FROM c{}", times);
  };
  EXPECT_EQ(error_of(doubled("x", 6)), "");
  EXPECT_THAT(error_of(doubled(std::string(50'000, 'x'), 6)), HasSubstr("for compiling"));
  EXPECT_THAT(error_of("/*" + std::string(900'000, ' ') + "*/" + doubled("x", 10)),
              HasSubstr("for compiling"));
}

TEST_P(BudgetTest, StepsWithLargeValuesCountMore) {
  EXPECT_EQ(error_of("SELECT sum(length(randomblob(i % 2 + 10))) FROM (SELECT i FROM n LIMIT 500)"),
            "");
  EXPECT_EQ(
      error_of("SELECT sum(length(randomblob(i % 2 + 500000))) FROM (SELECT i FROM n LIMIT 500)"),
      kOutOfSteps);
}

TEST_P(BudgetTest, EarlierStatementsStayAndLaterOnesFailAndOtherRequestsGoOn) {
  const std::vector<std::string> sql = {"INSERT INTO t VALUES(2)",
                                        "INSERT INTO t SELECT i FROM n WHERE i < 9",
                                        "INSERT INTO t VALUES(0)"};
  EXPECT_THAT(errors({{{"INSERT INTO t VALUES(1)"}}, {sql}, {{"INSERT INTO t VALUES(3)"}}}),
              ElementsAre("", "", kOutOfSteps, kOutOfSteps, ""));
  EXPECT_EQ(rows(), "1|\n2|\n3|\n");
  // The statement has run once, although it took its group with it.
  EXPECT_THAT(log_.lines(), ElementsAre(HasSubstr("INSERT INTO t SELECT i FROM n WHERE i < 9")));
}

TEST_P(BudgetTest, TransactionIsRolledBackWhole) {
  const std::string read = "SELECT count(*) FROM n";
  EXPECT_THAT(errors({{.sql = {"INSERT INTO t VALUES(1)", read}, .transaction = true}}),
              ElementsAre("", kOutOfSteps));
  EXPECT_THAT(errors({{{"BEGIN", "INSERT INTO t VALUES(1)", read, "COMMIT"}}}),
              ElementsAre("", "", kOutOfSteps, kOutOfSteps));
  EXPECT_EQ(rows(), "");
}

TEST_P(BudgetTest, StatementsOfARequestShareItsBudget) {
  const std::string part = "INSERT INTO t SELECT count(*) FROM (SELECT i FROM n LIMIT 5000)";
  const std::vector<std::string> all = errors({{std::vector<std::string>(20, part)}});
  EXPECT_EQ(all.front(), "");
  EXPECT_EQ(all.back(), kOutOfSteps);
  EXPECT_THAT(errors(TestEntry(20, {{part}})), ::testing::Each(""));
}

TEST_P(BudgetTest, ClearingATableCountsStepsForItsRows) {
  prepare({"INSERT INTO t SELECT i FROM n LIMIT 30000"});
  EXPECT_THAT(
      errors({{.sql = {"DELETE FROM t", "SELECT 1"}, .transaction = true}}, {.steps = 20'000})
          .back(),
      HasSubstr("execute timeout"));
}

TEST_P(BudgetTest, FullTextQueriesCountWhatTheyRead) {
  for (const std::string module : {"fts4", "fts5"}) {
    prepare({"DROP TABLE IF EXISTS f", "CREATE VIRTUAL TABLE f USING " + module + "(x)",
             "INSERT INTO f SELECT 'w' || i FROM n LIMIT 20000"});
    const auto searches_for = [](const std::string& terms) {
      return "INSERT INTO t SELECT (SELECT 1 FROM f WHERE f MATCH '" + terms +
             " x' || i) FROM n LIMIT 300";
    };
    EXPECT_EQ(error_of(searches_for("w77")), "") << module;
    EXPECT_EQ(error_of(searches_for("w* w* w*")), kOutOfSteps) << module;
  }
}

TEST_P(BudgetTest, FullTextQueriesCountTheirTerms) {
  prepare({"CREATE VIRTUAL TABLE f USING fts5(x)"});
  for (const char* term : {"a ", "a OR "}) {
    const auto searches_for = [term](int count) {
      return fmt::format("SELECT 1 FROM f(replace(printf('%.{}c', '-'), '-', '{}') || 'b')", count,
                         term);
    };
    EXPECT_EQ(error_of(searches_for(500)), "") << term;
    EXPECT_EQ(error_of(searches_for(10'000)), kOutOfSteps) << term;
  }
}

TEST_P(BudgetTest, FullTextQueryMayHaveSeveralConditions) {
  prepare({"CREATE VIRTUAL TABLE f USING fts5(a, b, tokenize=trigram)",
           "INSERT INTO f VALUES('abc def', 'ghi'), ('abc', 'jkl')"});
  for (const std::string conditions :
       {"a MATCH 'abc' AND b MATCH 'ghi'", "a LIKE '%abc%' AND a GLOB '*def*'"}) {
    EXPECT_EQ(error_of("INSERT INTO t SELECT rowid FROM f WHERE " + conditions), "");
  }
  EXPECT_EQ(rows(), "1|\n1|\n");
}

TEST_P(BudgetTest, SnippetsCountTheirTextAndTheirMatches) {
  const auto words = [](int count) {
    return fmt::format("replace(printf('%.{}c', 'a'), 'a', 'a ')", count);
  };
  prepare({"CREATE VIRTUAL TABLE f USING fts5(x)", "INSERT INTO f VALUES(" + words(9000) + ")",
           "INSERT INTO f VALUES('b ' || replace(" + words(90'000) + ", 'a', 'c'))"});
  const std::string snippet = "SELECT snippet(f, 0, '', '', '', 5) FROM f";
  EXPECT_EQ(error_of("INSERT INTO t " + snippet + "('b')"), "");
  EXPECT_EQ(error_of("INSERT INTO t " + snippet + "('a')"), kOutOfSteps);
  EXPECT_EQ(error_of("INSERT INTO t SELECT (" + snippet + "('b') WHERE i) FROM n LIMIT 50"),
            kOutOfSteps);
}

TEST_P(BudgetTest, VacuumIntoTakesNothingFromTheBudgetOfWrites) {
  const auto steps_of = [this](std::vector<std::string> sql) {
    sql.emplace_back("INSERT INTO t VALUES(1)");
    errors({{sql}});
    return machine_.writer().connection().meter().steps_used();
  };
  EXPECT_EQ(steps_of({"VACUUM INTO '/data/copy.db'", "VACUUM INTO '/nowhere/copy.db'"}),
            steps_of({}));
}

TEST_P(BudgetTest, ShortTextsThatCompileToHugeProgramsFail) {
  std::string nested = "SELECT a AS x FROM t";
  std::string with = "WITH c0(x) AS (SELECT 1)";
  std::string generated = "CREATE TABLE g(c0";
  for (int i = 1; i <= 40; i++) {
    if (i <= 26) nested = "SELECT x + x AS x FROM (" + nested + ")";
    with += fmt::format(", c{0}(x) AS (SELECT x FROM c{1} UNION ALL SELECT x FROM c{1})", i, i - 1);
    generated += fmt::format(", c{0} AS (c{1} + c{1})", i, i - 1);
  }
  for (const std::string& sql :
       {"INSERT INTO t " + nested, with + " SELECT x FROM c40", generated + ")"}) {
    EXPECT_EQ(error_of(sql),
              "out of memory: the statement exceeds the limit of 1.0 MB for compiling")
        << sql;
  }
  std::string long_text = "INSERT INTO t VALUES(0)";
  for (int i = 0; i < 20'000; i++) long_text += ", (1 + abs(2))";
  EXPECT_EQ(error_of(long_text, {.memory_bytes = 2'000'000}), "");
}

TEST_P(BudgetTest, ReadOfWhatDiffersBetweenMembersCannotFailAWrite) {
  for (const bool unified : {false, true}) {
    for (const char* sql :
         {"SELECT count(*) FROM n WHERE (SELECT file FROM pragma_database_list) > ''",
          "SELECT json(file) FROM pragma_database_list"}) {
      EXPECT_THAT(
          errors(
              {{.sql = {sql, "INSERT INTO t VALUES(1)"}, .transaction = true, .unified = unified}}),
          ElementsAre(Not(""), ""))
          << sql;
      EXPECT_FALSE(machine_.results[0][0].failed_everywhere()) << sql;
    }
  }
  EXPECT_EQ(rows(), "1|\n1|\n1|\n1|\n");
}

TEST_P(BudgetTest, NamesOfColumnsCountAsResults) {
  prepare({fmt::format("CREATE VIEW wide AS SELECT 1 AS {}", std::string(400'000, 'x'))});
  const std::string read = "SELECT * FROM wide WHERE 0";
  EXPECT_THAT(errors({{.sql = {read, read, read}, .unified = true}}),
              ElementsAre("", "", HasSubstr("too many rows")));
}

TEST_P(BudgetTest, ResultsOfABatchAreBoundedTogether) {
  const replica::TestRequest large{.sql = {"INSERT INTO t VALUES(1) RETURNING zeroblob(400000)"}};
  EXPECT_THAT(errors({large, large, large}),
              ElementsAre("", "", HasSubstr("the statement was executed, but")));
  EXPECT_FALSE(machine_.results[0][2].failed_everywhere());
  EXPECT_EQ(rows(), "1|\n1|\n1|\n");
}

TEST_P(BudgetTest, ValuesAreBoundedOneByOneAndTogether) {
  constexpr sqlite::Budget kMemoryOnly{.memory_bytes = 2'000'000};
  EXPECT_EQ(error_of("SELECT length(hex(zeroblob(400000)))", kMemoryOnly), "");
  EXPECT_EQ(error_of("INSERT INTO t VALUES(length(hex(zeroblob(600000))))", kMemoryOnly),
            "string or blob too big: the memory sets a limit of 1.0 MB for a value or a row");
  for (const char* sql :
       {"SELECT max(randomblob(900000), randomblob(900000), randomblob(900000)) IS NULL",
        "SELECT json_group_array(printf('%1000d', i)), json_group_array(printf('%1001d', i)), "
        "group_concat(printf('%1002d', i)), group_concat(printf('%1003d', i)) FROM n"}) {
    EXPECT_EQ(error_of(sql, kMemoryOnly), kOutOfMemory) << sql;
  }
}

TEST_P(BudgetTest, TermsOfAFullTextDocumentAreBounded) {
  prepare({"CREATE VIRTUAL TABLE f4 USING fts4(a)", "CREATE VIRTUAL TABLE f5 USING fts5(a)"});
  for (const std::string table : {"f4", "f5"}) {
    const std::string insert =
        "INSERT INTO " + table + " SELECT group_concat(i, ' ') FROM (SELECT i FROM n LIMIT ";
    EXPECT_EQ(error_of(insert + "100000)", {.memory_bytes = 2'000'000}), kOutOfMemory) << table;
    EXPECT_EQ(error_of(insert + "1000)", {.memory_bytes = 2'000'000}), "") << table;
  }
}

TEST_P(BudgetTest, RowsOfAllStatementsOfARequestAreBounded) {
  const std::string read = "SELECT randomblob(400000)";
  EXPECT_THAT(errors({{.sql = {read, read, read}, .unified = true}}),
              ElementsAre("", "", HasSubstr("a limit of 1.0 MB for the rows of a request")));
}

TEST_P(BudgetTest, ErrorsOfARequestAreBounded) {
  prepare(
      {"CREATE TRIGGER r BEFORE INSERT ON t BEGIN "
       "SELECT RAISE(ABORT, hex(zeroblob(200000))); END"});
  EXPECT_THAT(errors({{std::vector<std::string>(3, "INSERT INTO t VALUES(1)")}}),
              ElementsAre(SizeIs(400'000), SizeIs(::testing::Lt(70)), SizeIs(::testing::Lt(70))));
}

TEST_P(BudgetTest, SchemaIsReadWhateverTheLimitOfValues) {
  prepare({"CREATE TABLE big(a DEFAULT '" + std::string(100000, 'x') + "')"});
  EXPECT_EQ(error_of("INSERT INTO t VALUES(1)", {.memory_bytes = 2000}), "");
}

TEST_P(BudgetTest, LaterRequestsGetOtherRandomNumbersThanStoredStatements) {
  const std::string insert = "INSERT INTO t VALUES(random())";
  (void)errors({{{insert, "INSERT INTO t SELECT count(*) FROM n"}}, {{insert}}});
  const std::string two = rows();
  EXPECT_EQ(std::ranges::count(two, '\n'), 2);
  EXPECT_THAT(two.substr(two.find('\n')), Not(HasSubstr(two.substr(0, two.find('\n')))));
}

TEST_P(BudgetTest, InterruptedRequestIsAppliedLater) {
  machine_.writer().running().interrupt();
  EXPECT_EQ(machine_.apply({{{"INSERT INTO t VALUES(1)"}}}).code(), Code::kUnavailable);
  machine_.writer().running().resume();
  EXPECT_EQ(machine_.resume().text(), "");
  EXPECT_EQ(rows(), "1|\n");
}

TEST_P(BudgetTest, IndexThatDisagreesWithItsTableFailsOnlyTheStatement) {
  prepare({"CREATE TABLE p(name, other)", "CREATE INDEX pa ON p(name) WHERE name LIKE 'a%'",
           "INSERT INTO p VALUES('Al', 1)"});
  prepare({"PRAGMA case_sensitive_like=ON", "INSERT INTO p VALUES('Ann', 2)",
           "DELETE FROM p WHERE rowid = 1"});
  for (const char* sql : {"DELETE FROM p WHERE rowid = 2",
                          "SELECT other FROM p INDEXED BY pa WHERE name LIKE 'a%'"}) {
    EXPECT_THAT(error_of(sql), HasSubstr("malformed")) << sql;
  }
  EXPECT_EQ(error_of("REINDEX pa"), "");
  EXPECT_EQ(error_of("DELETE FROM p WHERE rowid = 2"), "");
}

TEST_P(BudgetTest, StatementThatDoesNotCompileEndsTransaction) {
  EXPECT_THAT(
      errors({{.sql = {"INSERT INTO t VALUES(1)", "INSERT INTO t(typo) VALUES(2)", "SELECT 1"},
               .transaction = true,
               .unified = true}}),
      ElementsAre("", HasSubstr("typo")));
  EXPECT_EQ(rows(), "");
}

}  // namespace
}  // namespace rqlite::execution
