// How requests end that exceed the budget of their entry.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "fakes/captured_log.h"
#include "fakes/machine_fixture.h"
#include "fakes/seeds.h"
#include "storage/execution/request_runner.h"

namespace rqlite::execution {
namespace {

using replica::MachineOnDisk;
using replica::TestEntry;
using replica::TestRequest;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::SizeIs;

constexpr sqlite::Budget kSmallBudget{
    .steps = 2'000'000, .disk_bytes = 1'000'000, .memory_bytes = 2'000'000};
constexpr const char* kOutOfSteps =
    "execute timeout: the request exceeds its limit of 2000000 steps (-write-timeout)";
constexpr const char* kOutOfDisk =
    "disk is full: the request exceeds its limit of 1.0 MB of disk space";
constexpr const char* kOutOfMemory =
    "out of memory: the request exceeds its limit of 2.0 MB for values";

// Its parameter: whether requests share transactions. The view `n` counts for ever.
class BudgetTest : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    ASSERT_TRUE(machine_.open().ok());
    prepare({"CREATE TABLE t(a)",
             "CREATE VIEW n AS WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c) "
             "SELECT i FROM c"});
  }

  void prepare(const std::vector<std::string>& sql) {
    ASSERT_TRUE(machine_.apply({{.sql = sql}}).ok());
    ASSERT_TRUE(machine_.results[0][0].ok()) << text_of_last();
    (void)log_.lines();  // about the schema
  }
  // The errors of all statements of the entry, in order.
  std::vector<std::string> errors(TestEntry entry, const sqlite::Budget& budget = kSmallBudget) {
    entry.front().budget = budget;
    EXPECT_EQ(machine_.apply(entry).text(), "");
    std::vector<std::string> all;
    for (const command::RequestResult& request : machine_.results[0]) {
      if (!request.error.empty()) all.push_back(request.error);
      for (const command::StatementResult& each : request.statements) all.push_back(each.error);
    }
    return all;
  }
  std::string error_of(const std::string& sql, const sqlite::Budget& budget = kSmallBudget) {
    return errors({{.sql = {sql}, .unified = true}}, budget).at(0);
  }
  std::string text_of_last() const { return replica::text_of(machine_.results[0]); }
  // The rows of t, such as "1|\n2|\n".
  std::string rows() {
    const std::string all = machine_.dump();
    return all.substr(all.rfind("\nt:\n") + 4);
  }

  CapturedLog log_;
  SimFileSystem files_;
  MachineOnDisk machine_{files_, {.group_max = GetParam() ? GroupApply::kGroupMax : 0}};
};

INSTANTIATE_TEST_SUITE_P(Grouped, BudgetTest, ::testing::Bool());

// Each takes 3.3 MB of such a budget.
constexpr const char* kLargeInsert = "INSERT INTO t SELECT zeroblob(1000) FROM n LIMIT 1600";
constexpr sqlite::Budget kSpaceForTwo{.disk_bytes = 8'000'000};

TEST_P(BudgetTest, RequestsShareTheSpaceThatTheLeaderHasMeasured) {
  const auto is_full = HasSubstr("disk is full");
  EXPECT_THAT(errors({{.sql = {kLargeInsert}},
                      {.sql = {kLargeInsert}, .transaction = true},
                      {.sql = {kLargeInsert}},
                      {.sql = {"INSERT INTO t VALUES(1)"}}},
                     kSpaceForTwo),
              ElementsAre("", "", is_full, ""));
  ASSERT_TRUE(machine_.snapshot().ok());
  machine_.close();
  ASSERT_TRUE(machine_.open().ok());
  EXPECT_THAT(error_of(kLargeInsert, kSpaceForTwo), is_full);
  EXPECT_THAT(
      errors({{.sql = {kLargeInsert}, .growth = machine_.machine().extent().growth}}, kSpaceForTwo),
      ElementsAre(""));
}

TEST_P(BudgetTest, OnlyWhatARequestStoresIsTakenFromLaterOnes) {
  const char* endless = "INSERT INTO t SELECT zeroblob(1000) FROM n";
  const auto is_full = HasSubstr("disk is full");
  EXPECT_THAT(errors({{.sql = {kLargeInsert, endless}, .transaction = true},
                      {.sql = {kLargeInsert, endless}},
                      {.sql = {"UPDATE t SET a = randomblob(1000) WHERE rowid < 150"}},
                      {.sql = {kLargeInsert}},
                      {.sql = {kLargeInsert}}},
                     kSpaceForTwo),
              ElementsAre("", is_full, "", is_full, "", "", is_full));
}

TEST_P(BudgetTest, GrowthIsWhatTheMainDatabaseKeeps) {
  prepare({"CREATE TABLE u(a UNIQUE, b)"});
  const auto growth_after = [this](std::vector<std::string> sql, bool is_atomic = false) {
    (void)errors({{.sql = std::move(sql), .transaction = is_atomic}}, {.disk_bytes = 1 << 30});
    return machine_.machine().extent().growth;
  };
  const std::int64_t one = growth_after({kLargeInsert});
  EXPECT_GT(one, 3'200'000);
  const char* fails = "INSERT INTO u SELECT i % 50, zeroblob(1000) FROM n";
  for (const std::vector<std::string>& sql : std::vector<std::vector<std::string>>{
           {"DELETE FROM t", kLargeInsert},
           {fails},
           {"BEGIN", kLargeInsert, "ROLLBACK"},
           {"BEGIN", "DELETE FROM t"},
           {"SAVEPOINT s", "DROP TABLE t", "ROLLBACK TO s", "RELEASE s"},
           {"CREATE TEMP TABLE copy AS SELECT * FROM t"},
           {"VACUUM"}}) {
    EXPECT_EQ(growth_after(sql), one) << sql.front();
  }
  EXPECT_EQ(growth_after({kLargeInsert, fails}, true), one);
  EXPECT_EQ(growth_after({"DELETE FROM t"}), one / 2);
  EXPECT_GT(machine_.machine().extent().free_page_bytes, 1'600'000U);
  ASSERT_TRUE(machine_.apply(replica::replacement_by("CREATE TABLE other(a)")).ok());
  EXPECT_EQ(machine_.machine().extent().growth, one / 2);
}

TEST_P(BudgetTest, DeleteThatIsRolledBackGivesNoSpaceBack) {
  const auto last_error = [this](const std::string& undone) {
    return errors({{.sql = {kLargeInsert, undone, kLargeInsert, undone, kLargeInsert},
                    .growth = machine_.machine().extent().growth}},
                  kSpaceForTwo)
        .back();
  };
  EXPECT_THAT(last_error("BEGIN; DELETE FROM t; ROLLBACK"), HasSubstr("disk is full"));
  prepare({"DELETE FROM t", ("CREATE TRIGGER r BEFORE DELETE ON t WHEN old.rowid = 1600 "
                             "BEGIN SELECT RAISE(ABORT, 'kept'); END")});
  EXPECT_THAT(last_error("DELETE FROM t"), HasSubstr("disk is full"));
}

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

TEST_P(BudgetTest, RowThatLeavesItsPageHalfEmptyCountsTheWholePage) {
  EXPECT_EQ(error_of("INSERT INTO t SELECT zeroblob(2050) FROM n LIMIT 200"), kOutOfDisk);
  EXPECT_EQ(error_of("INSERT INTO t SELECT zeroblob(2000) FROM n LIMIT 200"), "");
}

TEST_P(BudgetTest, DeleteThatIsRolledBackFreesNoSpace) {
  constexpr const char* kFill = "INSERT INTO t SELECT zeroblob(2000) FROM n LIMIT 200";
  EXPECT_THAT(errors({{.sql = {kFill, "SAVEPOINT s", "DELETE FROM t WHERE a IS NOT NULL",
                               "ROLLBACK TO s", kFill},
                       .transaction = true}}),
              ElementsAre("", "", "", "", kOutOfDisk));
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

TEST_P(BudgetTest, AllThatTakesDiskSpaceCounts) {
  prepare({"CREATE VIEW wide AS SELECT i || zeroblob(5000) AS v, hex(randomblob(2000)) FROM n"});
  for (const char* sql :
       {"INSERT INTO t SELECT zeroblob(9000) FROM n", "INSERT INTO t VALUES(zeroblob(900000))",
        "CREATE TEMP TABLE u AS SELECT * FROM wide", "SELECT * FROM wide ORDER BY 2",
        "SELECT count(*) FROM (SELECT DISTINCT * FROM wide)",
        "PRAGMA temp_store=MEMORY; SELECT * FROM wide ORDER BY 2"}) {
    EXPECT_EQ(error_of(sql), kOutOfDisk) << sql;
  }
  prepare({"INSERT INTO t SELECT zeroblob(9000) FROM n LIMIT 100"});
  EXPECT_EQ(error_of("VACUUM"), kOutOfDisk);
  EXPECT_EQ(error_of("CREATE INDEX ta ON t(a)"), kOutOfDisk);
}

TEST_P(BudgetTest, SpaceThatIsGivenBackDoesNotCount) {
  constexpr sqlite::Budget kDiskOnly{.disk_bytes = 1'000'000};
  prepare({"INSERT INTO t SELECT zeroblob(9000) FROM n LIMIT 500"});
  EXPECT_THAT(
      errors({{.sql = {"UPDATE t SET a = randomblob(9000)", "UPDATE t SET a = randomblob(9001)"},
               .transaction = true}},
             kDiskOnly),
      ElementsAre("", ""));
  // A recursive query has a queue, and each run of a subquery has its own sorter.
  EXPECT_EQ(error_of("SELECT count(*) FROM (SELECT i FROM n LIMIT 100000)", kDiskOnly), "");
  EXPECT_EQ(error_of("SELECT (SELECT group_concat(length(a)) FROM (SELECT a FROM t WHERE rowid "
                     "BETWEEN o.rowid AND o.rowid + 9 ORDER BY a)) FROM t AS o",
                     kDiskOnly),
            "");
}

TEST_P(BudgetTest, NewPagesFitIntoTheBudgetHoweverEmptyTheyAre) {
  const std::string mixed = "INSERT INTO u VALUES(new.a, zeroblob(iif(new.a % 2, 4000, 100)));";
  const std::string equal = "INSERT INTO u VALUES(new.a, zeroblob(200));";
  const std::string large = "INSERT INTO u VALUES(new.a, zeroblob(3900));";
  const std::vector<std::string> triggers = {
      mixed,
      "INSERT INTO u VALUES(random(), zeroblob(2100));",
      large + "UPDATE u SET b = NULL WHERE k = new.a - 3;",
      large + "UPDATE u SET b = zeroblob(4070) WHERE k = new.a - 3;" +
          "UPDATE u SET b = 1 WHERE k = new.a - 3;",
      equal + "UPDATE u SET b = zeroblob(70) WHERE k = new.a - 100;",
      mixed + "UPDATE u SET b = zeroblob(1351) WHERE k = new.a - 9 AND k % 2 = 1;",
      equal + "DELETE FROM u WHERE k = new.a - 100 AND k % 8 > 2;",
      mixed + "DELETE FROM u WHERE k = new.a - 100 AND k % 2 = 1;"};
  for (const std::string& trigger : triggers) {
    prepare({"DROP TABLE IF EXISTS u", "CREATE TABLE u(k INTEGER PRIMARY KEY, b)",
             "DROP TRIGGER IF EXISTS fill",
             "CREATE TRIGGER fill AFTER INSERT ON t BEGIN " + trigger + " END", "VACUUM"});
    for (int rows = 100;; rows += rows / 5) {
      const std::string sql = "INSERT INTO t SELECT i FROM n LIMIT " + std::to_string(rows);
      const std::int64_t growth = machine_.machine().extent().growth;
      const std::string error =
          errors({{.sql = {sql}, .growth = growth}}, {.disk_bytes = 1'000'000})[0];
      if (error.starts_with(kOutOfDisk)) break;
      ASSERT_TRUE(machine_.results[0][0].ok()) << text_of_last();
      ASSERT_LT(*machine_.writer().connection().database_bytes(), 1'050'000U) << trigger;
      prepare({"DELETE FROM u", "DELETE FROM t"});
    }
  }
}

TEST_P(BudgetTest, OverwritingFewRowsOftenTakesLittleSpace) {
  prepare({"CREATE TABLE u(k INTEGER PRIMARY KEY, b)"});
  EXPECT_EQ(error_of("INSERT INTO u SELECT i % 50, zeroblob(abs(random()) % 3000) FROM n WHERE 1 "
                     "LIMIT 20000 ON CONFLICT DO UPDATE SET b = excluded.b",
                     {.disk_bytes = 1'000'000}),
            "");
}

TEST_P(BudgetTest, ShrunkRowBetweenOldOnesCountsTwoPages) {
  prepare({"CREATE TABLE u(k INTEGER PRIMARY KEY, b)",
           "INSERT INTO u SELECT 2 * i, zeroblob(100) FROM n LIMIT 200",
           "CREATE TRIGGER fill AFTER INSERT ON t BEGIN "
           "INSERT INTO u VALUES(2 * new.a + 1, zeroblob(4000)); "
           "UPDATE u SET b = NULL WHERE k = 2 * new.a - 19; END"});
  EXPECT_THAT(error_of("INSERT INTO t SELECT i FROM n LIMIT 200", {.disk_bytes = 1'000'000}),
              HasSubstr("the gaps"));
}

TEST_P(BudgetTest, DeletedRowsThatFilledTheirPagesLeaveNoGaps) {
  const char* insert = "INSERT INTO t SELECT zeroblob(4000) FROM n LIMIT 55";
  EXPECT_THAT(errors({{.sql = {insert, "DELETE FROM t WHERE rowid > 0", insert, insert}}},
                     {.disk_bytes = 1'000'000}),
              Each(""));
}

TEST_P(BudgetTest, DeletingOldRowsCancelsNoGaps) {
  prepare(
      {"INSERT INTO t SELECT i FROM n LIMIT 1000", "CREATE TABLE u(k INTEGER PRIMARY KEY, b)",
       "CREATE TRIGGER move AFTER DELETE ON t BEGIN INSERT INTO u VALUES(old.a, zeroblob(1500)); "
       "UPDATE u SET b = NULL WHERE k = old.a; END"});
  EXPECT_THAT(error_of("DELETE FROM t", {.disk_bytes = 1'000'000}), HasSubstr("the gaps"));
}

TEST_P(BudgetTest, GapsAreTakenFromLaterRequests) {
  const char* insert = "INSERT INTO t SELECT zeroblob(1000) FROM n LIMIT 1600";
  const TestRequest thins = {.sql = {insert, "UPDATE t SET a = 1"}, .transaction = true};
  EXPECT_THAT(errors({thins, {.sql = {insert}}, {.sql = {insert}}}, kSpaceForTwo),
              ElementsAre("", "", "", HasSubstr("disk is full")));
}

TEST_P(BudgetTest, RandomChangesOfNewRowsFitIntoTheirCount) {
  for (const std::uint64_t seed : seeds(20)) {
    Random random(seed);
    const auto size = [&] { return random.below(random.chance(0.5) ? 100 : 4200); };
    std::vector<std::string> sql;
    for (int i = 0; i < 6; i++) {
      const std::uint64_t kind = i == 0 ? 0 : random.below(4);
      const std::string some = fmt::format("k % 8 < {}", 1 + random.below(7));
      sql.push_back(
          kind == 0   ? fmt::format("INSERT INTO u(b) SELECT zeroblob(iif(i % 2, {}, {})) FROM n "
                                      "LIMIT 400",
                                    size(), size())
          : kind == 1 ? "DELETE FROM u WHERE " + some
                      : fmt::format("UPDATE u SET b = zeroblob({}) WHERE {}", size(), some));
    }
    const auto errors_with = [&](std::uint64_t disk_bytes) {
      prepare({"DROP TABLE IF EXISTS u", "CREATE TABLE u(k INTEGER PRIMARY KEY, b)", "VACUUM"});
      const std::int64_t growth = machine_.machine().extent().growth;
      return errors({{.sql = sql, .transaction = true, .growth = growth}},
                    {.disk_bytes = disk_bytes});
    };
    ASSERT_THAT(errors_with(1 << 30), Each(""));
    constexpr std::uint64_t kOtherPagesBytes = 6 * 4096;
    const std::uint64_t bytes = *machine_.writer().connection().database_bytes();
    if (bytes <= kOtherPagesBytes) continue;
    EXPECT_THAT(errors_with(bytes - kOtherPagesBytes).back(), HasSubstr("disk is full"))
        << "seed " << seed << ": " << ::testing::PrintToString(sql);
  }
}

TEST_P(BudgetTest, MakingOldRowsSmallerTakesNoSpace) {
  prepare({"INSERT INTO t SELECT zeroblob(300) FROM n LIMIT 5000"});
  EXPECT_EQ(error_of("UPDATE t SET a = zeroblob(200)", {.disk_bytes = 10'000}), "");
}

TEST_P(BudgetTest, RewrittenRowsDoNotCount) {
  prepare({"INSERT INTO t SELECT zeroblob(9000) FROM n LIMIT 500"});
  const std::string some = "UPDATE t SET a = randomblob(9000) WHERE rowid < 80";
  EXPECT_THAT(errors({{.sql = {some, some}, .transaction = true}}, {.disk_bytes = 1'000'000}),
              ElementsAre("", ""));
  EXPECT_THAT(errors({{.sql = {some, some}}}, {.disk_bytes = 1'000'000}), ElementsAre("", ""));
}

TEST_P(BudgetTest, RewrittenPagesCountUpToTheLeadersLimit) {
  prepare({kLargeInsert, "CREATE TABLE u(k INTEGER PRIMARY KEY, b UNIQUE)"});
  const auto with_limit = [](std::uint64_t bytes) {
    return sqlite::Budget{.disk_bytes = 1'000'000, .rewritten_bytes = bytes};
  };
  for (const char* sql : {"UPDATE t SET a = randomblob(1000)", "DELETE FROM t WHERE rowid % 9 = 0",
                          "INSERT INTO u SELECT i, -i FROM n LIMIT 200",
                          "INSERT INTO u SELECT -i, i FROM n LIMIT 200"}) {
    EXPECT_THAT(error_of(sql, with_limit(2'000'000)), HasSubstr("the worst case")) << sql;
    EXPECT_EQ(error_of(sql, with_limit(900'000)), "") << sql;
  }
  for (const char* sql : {"INSERT INTO u SELECT 1000 + i, 1000 + i FROM n LIMIT 5000",
                          "CREATE INDEX i ON u(-b)", "CREATE TABLE copy AS SELECT * FROM u",
                          "UPDATE t SET a = 1 WHERE rowid < 50", "DELETE FROM u", "DROP TABLE t"}) {
    EXPECT_EQ(error_of(sql, with_limit(2'000'000)), "") << sql;
  }
}

TEST_P(BudgetTest, RewritingTheRowsOfEarlierRequestsCounts) {
  const TestEntry entry = {{.sql = {kLargeInsert}}, {.sql = {"UPDATE t SET a = randomblob(1000)"}}};
  EXPECT_THAT(errors(entry, {.disk_bytes = 4'500'000}), ElementsAre("", HasSubstr("disk is full")));
}

TEST_P(BudgetTest, CountOfRewrittenPagesDoesNotDependOnTheLayout) {
  const auto count_after = [this](const std::vector<std::string>& setup) {
    prepare({"DROP TABLE IF EXISTS u", "CREATE TABLE u(k INTEGER PRIMARY KEY, b UNIQUE)"});
    prepare(setup);
    EXPECT_EQ(error_of("REPLACE INTO u SELECT i * 7 % 5003, printf('%80d', i * 11 % 5003) FROM n "
                       "LIMIT 3000",
                       {.disk_bytes = 1 << 30}),
              "");
    return machine_.writer().connection().meter().state().current.counters.rewritten_bytes;
  };
  const std::string fill = "INSERT INTO u SELECT i, printf('%80d', i) FROM ";
  const std::int64_t packed = count_after({fill + "n LIMIT 2000"});
  EXPECT_GT(packed, 0);
  EXPECT_EQ(count_after({fill + "(SELECT i * 7 % 6007 AS i FROM n LIMIT 6006)",
                         "DELETE FROM u WHERE k > 2000"}),
            packed);
}

TEST_P(BudgetTest, ChangingItsOwnRowsCountsTheirPagesAgain) {
  const char* some = "UPDATE t SET a = randomblob(1000) WHERE rowid % 4 = 0";
  const auto errors_with = [this](std::vector<std::string> sql, std::uint64_t disk_bytes) {
    prepare({"DELETE FROM t"});
    const std::int64_t growth = machine_.machine().extent().growth;
    return errors({{.sql = std::move(sql), .growth = growth}},
                  {.disk_bytes = disk_bytes, .database_bytes = 1});
  };
  EXPECT_THAT(errors_with({kLargeInsert, some}, 6'000'000),
              ElementsAre("", HasSubstr("keeps for a rollback")));
  EXPECT_THAT(errors_with({kLargeInsert, some, some, some}, 7'000'000), Each(""));
  EXPECT_THAT(errors_with({kLargeInsert, "INSERT INTO t VALUES(1)"}, 3'400'000), Each(""));
  const std::string part = "INSERT INTO t SELECT zeroblob(1000) FROM n LIMIT 100";
  EXPECT_THAT(errors_with(std::vector(40, part), 8'300'000), Each(""));
  // Within one statement, new pages are overwritten.
  prepare({"CREATE INDEX i ON t(a)"});
  EXPECT_THAT(errors_with({"INSERT INTO t SELECT randomblob(90) FROM n LIMIT 5000"}, 2'200'000),
              Each(""));
}

TEST_P(BudgetTest, OpenSavepointsCountWhatTheirJournalsMayHold) {
  prepare({kLargeInsert});
  const std::string all = "UPDATE t SET a = randomblob(1000)";
  const auto errors_of = [&](std::vector<std::string> sql) {
    const std::int64_t growth = machine_.machine().extent().growth;
    return errors({{.sql = std::move(sql), .transaction = true, .growth = growth}},
                  {.disk_bytes = 6'500'000, .database_bytes = 1'700'000});
  };
  EXPECT_THAT(errors_of({"SAVEPOINT a", all, all, "RELEASE a", "SAVEPOINT b", all}), Each(""));
  EXPECT_THAT(errors_of({"SAVEPOINT a", "SAVEPOINT b", "SAVEPOINT c", all}), Each(""));
  EXPECT_THAT(errors_of({"SAVEPOINT a", all, "SAVEPOINT b", all}),
              ElementsAre("", "", "", HasSubstr("keeps for a rollback")));
  // A savepoint for each row, of which some are skipped and stay open.
  std::vector<std::string> rows;
  for (int i = 0; i < 1000; i++) {
    rows.insert(rows.end(), {"SAVEPOINT r", "INSERT INTO t VALUES(1)",
                             i % 100 == 0 ? "ROLLBACK TO r" : "RELEASE r"});
  }
  EXPECT_THAT(errors_of(rows), Each(""));
}

TEST_P(BudgetTest, FreedPagesCountUnderSavepointsAndWithSecureDelete) {
  prepare({"INSERT INTO t SELECT zeroblob(200000) FROM n LIMIT 10"});
  const auto is_refused = [this](std::vector<std::string> sql, std::uint64_t disk_bytes) {
    sql.emplace_back("SELECT nothing");  // which rolls back
    const std::int64_t growth = machine_.machine().extent().growth;
    errors({{.sql = sql, .transaction = true, .growth = growth}},
           {.disk_bytes = disk_bytes, .database_bytes = 2'100'000});
    return text_of_last().find("disk is full") != std::string::npos;
  };
  for (const char* frees :
       {"DELETE FROM t", "DELETE FROM t WHERE rowid > 0", "DROP TABLE t", "UPDATE t SET a = 1"}) {
    EXPECT_FALSE(is_refused({frees}, 1'000'000)) << frees;
    EXPECT_TRUE(is_refused({"PRAGMA secure_delete=ON", frees}, 1'000'000)) << frees;
    EXPECT_FALSE(is_refused({"SAVEPOINT a", frees}, 9'000'000)) << frees;
    std::vector<std::string> nested;
    for (int i = 0; i < 5; i++)
      nested.insert(nested.end(), {"SAVEPOINT a", frees, "ROLLBACK TO a"});
    EXPECT_TRUE(is_refused(nested, 9'000'000)) << frees;
  }
}

TEST_P(BudgetTest, ClearingATableCountsStepsForItsRows) {
  prepare({"INSERT INTO t SELECT i FROM n LIMIT 30000"});
  EXPECT_THAT(
      errors({{.sql = {"DELETE FROM t", "SELECT 1"}, .transaction = true}}, {.steps = 20'000})
          .back(),
      HasSubstr("execute timeout"));
}

TEST_P(BudgetTest, SmallerCachePushesNoPagesIntoAJournal) {
  (void)machine_.take_largest_temporary_bytes();
  EXPECT_THAT(errors({{.sql = {kLargeInsert, "SAVEPOINT a", "PRAGMA cache_size = 10",
                               "INSERT INTO t VALUES(zeroblob(400000))"},
                       .transaction = true}},
                     {.memory_bytes = 1 << 30}),
              Each(""));
  EXPECT_LT(machine_.take_largest_temporary_bytes(), 100'000U);
}

TEST_P(BudgetTest, PagesWithFewRowsOrNoneCount) {
  prepare({"INSERT INTO t SELECT zeroblob(3000) FROM n LIMIT 500", "UPDATE t SET a = 1"});
  const auto last_error_of = [this](std::vector<std::string> sql, int times,
                                    const std::vector<std::string>& repeated) {
    for (int i = 0; i < times; i++) sql.insert(sql.end(), repeated.begin(), repeated.end());
    const std::int64_t growth = machine_.machine().extent().growth;
    return errors({{.sql = sql, .transaction = true, .growth = growth}},
                  {.disk_bytes = 9'000'000, .database_bytes = 2'100'000})
        .back();
  };
  const auto is_full = HasSubstr("disk is full");
  std::string columns = "a";
  for (int i = 0; i < 1200; i++) columns += fmt::format(", c{} UNIQUE", i);
  EXPECT_THAT(last_error_of({"CREATE TABLE u(" + columns + ")"}, 0, {}), is_full);
  EXPECT_THAT(last_error_of({}, 3000, {"SAVEPOINT a", "PRAGMA user_version = 1"}), is_full);
  EXPECT_EQ(last_error_of({}, 3000, {"SAVEPOINT a", "PRAGMA user_version = 1", "RELEASE a"}), "");
  EXPECT_THAT(last_error_of({"PRAGMA secure_delete = 1"}, 6,
                            {"SAVEPOINT a", "DELETE FROM t", "ROLLBACK TO a"}),
              is_full);
  // New tables without savepoints count only their roots.
  std::vector<std::string> tables;
  tables.reserve(80);
  for (int i = 0; i < 80; i++) {
    tables.push_back(
        fmt::format("CREATE TABLE t{}(a UNIQUE, b UNIQUE, c UNIQUE, d UNIQUE, e UNIQUE)", i));
  }
  EXPECT_EQ(last_error_of(tables, 0, {}), "");
}

TEST_P(BudgetTest, OldRowsThatGrowAndShrinkAgainLeaveGaps) {
  prepare({"INSERT INTO t SELECT zeroblob(50) FROM n LIMIT 2000", "CREATE VIEW jobs(k) AS SELECT 1",
           "CREATE TRIGGER work INSTEAD OF INSERT ON jobs BEGIN "
           "UPDATE t SET a = zeroblob(4000) WHERE rowid = new.k; "
           "UPDATE t SET a = zeroblob(50) WHERE rowid = new.k - 3; END"});
  const char* sql = "INSERT INTO jobs SELECT i FROM n LIMIT 1000";
  EXPECT_THAT(error_of(sql, {.disk_bytes = 1'000'000, .database_bytes = 1}), HasSubstr("the gaps"));
  EXPECT_EQ(error_of(sql, {.disk_bytes = 1'000'000}), "");
}

TEST_P(BudgetTest, WalAndJournalOfRandomRequestsFitIntoTheirCount) {
  for (const std::uint64_t seed : seeds(10)) {
    Random random(seed);
    const auto blob = [&] {
      // These two sizes leave the pages emptiest.
      const bool is_worst = random.chance(0.6);
      const std::uint64_t odd = is_worst ? 4000 : random.below(4200);
      return fmt::format("randomblob(iif(k % 2, {}, {}))", odd,
                         is_worst ? 100 : random.below(4200));
    };
    const auto insert = [&](std::uint64_t rows) {
      return fmt::format("INSERT INTO u(b) SELECT {} FROM (SELECT i AS k FROM n LIMIT {})", blob(),
                         rows);
    };
    const std::string first_rows = insert(random.below(2000));
    // The request runs in a transaction, begins one later, or has none.
    const int begins_at = static_cast<int>(random.below(8)) - 2;
    const bool transaction = begins_at < 0;
    std::vector<std::string> sql = {random.chance(0.3) ? "PRAGMA secure_delete=ON" : "SELECT 1",
                                    insert(random.below(4000))};
    for (int i = 0; i < 5; i++) {
      if (i == begins_at) sql.emplace_back("BEGIN");
      const std::uint64_t kind = random.below(5);
      const std::string some = fmt::format(" WHERE k % 8 < {}", 1 + random.below(7));
      sql.push_back(kind == 0   ? insert(random.below(2000))
                    : kind == 1 ? "DELETE FROM u" + (random.chance(0.5) ? some : "")
                    : kind == 2 && i >= begins_at ? "SAVEPOINT a"
                                                  : "UPDATE u SET b = " + blob() + some);
    }
    sql.push_back(insert(random.below(4000)));
    if (!transaction && begins_at < 5) sql.emplace_back("COMMIT");
    SCOPED_TRACE(fmt::format("seed {}: {}", seed, ::testing::PrintToString(sql)));
    // A snapshot may follow the request.
    const auto bytes_beside_main = [this] {
      return files_.used_bytes() -
             *(*files_.open("/data/db.sqlite", FileSystem::Open::kReadOnly))->size();
    };
    // The space that the request takes, beyond the copy of the database that a leader holds back.
    const auto space_with = [&](std::uint64_t disk_bytes) {
      prepare({"DROP TABLE IF EXISTS u", "CREATE TABLE u(k INTEGER PRIMARY KEY, b NOT NULL)",
               first_rows, "VACUUM"});
      EXPECT_TRUE(machine_.snapshot().ok());
      machine_.close();  // which gives back the space of the WAL
      EXPECT_TRUE(machine_.open().ok());
      const std::uint64_t database_bytes = *machine_.writer().connection().database_bytes();
      const auto before = static_cast<std::int64_t>(bytes_beside_main() + database_bytes);
      (void)machine_.take_largest_temporary_bytes();
      const std::int64_t growth = machine_.machine().extent().growth;
      errors({{.sql = sql, .transaction = transaction, .growth = growth}},
             {.disk_bytes = disk_bytes, .database_bytes = database_bytes});
      const std::uint64_t after = bytes_beside_main() + machine_.take_largest_temporary_bytes();
      return static_cast<std::int64_t>(after) - before;
    };
    constexpr std::int64_t kUncountedBytes = 2'500'000;
    const std::int64_t less = space_with(1 << 30) - kUncountedBytes;
    ASSERT_TRUE(machine_.results[0][0].ok()) << text_of_last();
    if (less <= 0) continue;
    space_with(static_cast<std::uint64_t>(less));
    EXPECT_THAT(text_of_last(), HasSubstr("the request exceeds its limit"));
  }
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
