// What a request counts as disk space.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "execution/budget_fixture.h"
#include "fakes/seeds.h"
#include "storage/execution/request_runner.h"

namespace rqlite::execution {
namespace {

using replica::TestEntry;
using replica::TestRequest;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class DiskBudgetTest : public BudgetFixture {};

INSTANTIATE_TEST_SUITE_P(Grouped, DiskBudgetTest, ::testing::Bool());

// Each takes 3.3 MB of such a budget.
constexpr const char* kLargeInsert = "INSERT INTO t SELECT zeroblob(1000) FROM n LIMIT 1600";
constexpr sqlite::Budget kSpaceForTwo{.disk_bytes = 8'000'000};

TEST_P(DiskBudgetTest, RequestsShareTheSpaceThatTheLeaderHasMeasured) {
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

TEST_P(DiskBudgetTest, OnlyWhatARequestStoresIsTakenFromLaterOnes) {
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

TEST_P(DiskBudgetTest, GrowthIsWhatTheMainDatabaseKeeps) {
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

TEST_P(DiskBudgetTest, DeleteThatIsRolledBackGivesNoSpaceBack) {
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

TEST_P(DiskBudgetTest, RowThatLeavesItsPageHalfEmptyCountsTheWholePage) {
  EXPECT_EQ(error_of("INSERT INTO t SELECT zeroblob(2050) FROM n LIMIT 200"), kOutOfDisk);
  EXPECT_EQ(error_of("INSERT INTO t SELECT zeroblob(2000) FROM n LIMIT 200"), "");
}

TEST_P(DiskBudgetTest, DeleteThatIsRolledBackFreesNoSpace) {
  constexpr const char* kFill = "INSERT INTO t SELECT zeroblob(2000) FROM n LIMIT 200";
  EXPECT_THAT(errors({{.sql = {kFill, "SAVEPOINT s", "DELETE FROM t WHERE a IS NOT NULL",
                               "ROLLBACK TO s", kFill},
                       .transaction = true}}),
              ElementsAre("", "", "", "", kOutOfDisk));
}

TEST_P(DiskBudgetTest, AllThatTakesDiskSpaceCounts) {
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

TEST_P(DiskBudgetTest, SpaceThatIsGivenBackDoesNotCount) {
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

TEST_P(DiskBudgetTest, DeletedRowsMakeSpaceOnlyInTheirOwnFile) {
  const auto errors_of = [this](std::vector<std::string> sql) {
    prepare({"DELETE FROM t"});
    const std::int64_t growth = machine_.machine().extent().growth;
    return errors({{.sql = std::move(sql), .growth = growth}},
                  {.disk_bytes = 5'000'000, .database_bytes = 1});
  };
  const auto is_full = HasSubstr("disk is full");
  const auto scratch = [](const char* kind) {
    return fmt::format(
        "DROP TABLE IF EXISTS work; CREATE {} TABLE work(a); CREATE TEMP VIEW job(a) AS SELECT 1; "
        "CREATE TEMP TRIGGER run INSTEAD OF INSERT ON job BEGIN INSERT INTO work "
        "SELECT zeroblob(1000) FROM n LIMIT 1600; DELETE FROM work; END; INSERT INTO job VALUES(1)",
        kind);
  };
  const char* sorts =
      "SELECT count(*) FROM (SELECT zeroblob(1000) || i AS v FROM "
      "(SELECT i FROM n LIMIT 3000)) GROUP BY v";
  EXPECT_THAT(errors_of({sorts, sorts}), Each(""));
  EXPECT_THAT(errors_of({scratch(""), sorts}), ElementsAre("", is_full));
  EXPECT_THAT(errors_of({scratch("TEMP"), kLargeInsert}), ElementsAre("", is_full));
  EXPECT_THAT(
      errors_of({scratch(""), "CREATE TEMP TABLE u AS SELECT zeroblob(1000) FROM n LIMIT 900"}),
      ElementsAre("", is_full));
  // The queue of a recursive query drains into the table.
  EXPECT_THAT(errors_of({"INSERT INTO t WITH RECURSIVE q(v) AS (SELECT * FROM (SELECT "
                         "zeroblob(900) FROM n LIMIT 1600) UNION ALL SELECT v FROM q WHERE 0) "
                         "SELECT v FROM q"}),
              ElementsAre(is_full));
}

TEST_P(DiskBudgetTest, NewPagesFitIntoTheBudgetHoweverEmptyTheyAre) {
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

TEST_P(DiskBudgetTest, OverwritingFewRowsOftenTakesLittleSpace) {
  prepare({"CREATE TABLE u(k INTEGER PRIMARY KEY, b)"});
  EXPECT_EQ(error_of("INSERT INTO u SELECT i % 50, zeroblob(abs(random()) % 3000) FROM n WHERE 1 "
                     "LIMIT 20000 ON CONFLICT DO UPDATE SET b = excluded.b",
                     {.disk_bytes = 1'000'000}),
            "");
}

TEST_P(DiskBudgetTest, ShrunkRowBetweenOldOnesCountsTwoPages) {
  prepare({"CREATE TABLE u(k INTEGER PRIMARY KEY, b)",
           "INSERT INTO u SELECT 2 * i, zeroblob(100) FROM n LIMIT 200",
           "CREATE TRIGGER fill AFTER INSERT ON t BEGIN "
           "INSERT INTO u VALUES(2 * new.a + 1, zeroblob(4000)); "
           "UPDATE u SET b = NULL WHERE k = 2 * new.a - 19; END"});
  EXPECT_THAT(error_of("INSERT INTO t SELECT i FROM n LIMIT 200", {.disk_bytes = 1'000'000}),
              HasSubstr("the gaps"));
}

TEST_P(DiskBudgetTest, DeletedRowsThatFilledTheirPagesLeaveNoGaps) {
  const char* insert = "INSERT INTO t SELECT zeroblob(4000) FROM n LIMIT 55";
  EXPECT_THAT(errors({{.sql = {insert, "DELETE FROM t WHERE rowid > 0", insert, insert}}},
                     {.disk_bytes = 1'000'000}),
              Each(""));
}

TEST_P(DiskBudgetTest, DeletingOldRowsCancelsNoGaps) {
  prepare(
      {"INSERT INTO t SELECT i FROM n LIMIT 1000", "CREATE TABLE u(k INTEGER PRIMARY KEY, b)",
       "CREATE TRIGGER move AFTER DELETE ON t BEGIN INSERT INTO u VALUES(old.a, zeroblob(1500)); "
       "UPDATE u SET b = NULL WHERE k = old.a; END"});
  EXPECT_THAT(error_of("DELETE FROM t", {.disk_bytes = 1'000'000}), HasSubstr("the gaps"));
}

TEST_P(DiskBudgetTest, GapsCountInTheirOwnFile) {
  const std::string fills_and_empties =
      "INSERT INTO t SELECT zeroblob(1000) FROM n LIMIT 300; DELETE FROM t";
  std::string leaves_gaps = "CREATE TEMP TABLE u(a)";
  for (int id = 1; id <= 70; id++) {
    leaves_gaps += "; INSERT INTO u VALUES(zeroblob(4000)); UPDATE u SET a = 1 WHERE rowid = " +
                   std::to_string(id);
  }
  EXPECT_EQ(last_error_of({fills_and_empties}), "");
  EXPECT_EQ(last_error_of({leaves_gaps}), "");
  EXPECT_THAT(last_error_of({fills_and_empties, leaves_gaps}), HasSubstr("the gaps"));
}

TEST_P(DiskBudgetTest, GapsAreTakenFromLaterRequests) {
  const char* insert = "INSERT INTO t SELECT zeroblob(1000) FROM n LIMIT 1600";
  const TestRequest thins = {.sql = {insert, "UPDATE t SET a = 1"}, .transaction = true};
  EXPECT_THAT(errors({thins, {.sql = {insert}}, {.sql = {insert}}}, kSpaceForTwo),
              ElementsAre("", "", "", HasSubstr("disk is full")));
}

TEST_P(DiskBudgetTest, RandomChangesOfNewRowsFitIntoTheirCount) {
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

TEST_P(DiskBudgetTest, MakingOldRowsSmallerTakesNoSpace) {
  prepare({"INSERT INTO t SELECT zeroblob(300) FROM n LIMIT 5000"});
  EXPECT_EQ(error_of("UPDATE t SET a = zeroblob(200)", {.disk_bytes = 10'000}), "");
}

TEST_P(DiskBudgetTest, RewrittenRowsDoNotCount) {
  prepare({"INSERT INTO t SELECT zeroblob(9000) FROM n LIMIT 500"});
  const std::string some = "UPDATE t SET a = randomblob(9000) WHERE rowid < 80";
  EXPECT_THAT(errors({{.sql = {some, some}, .transaction = true}}, {.disk_bytes = 1'000'000}),
              ElementsAre("", ""));
  EXPECT_THAT(errors({{.sql = {some, some}}}, {.disk_bytes = 1'000'000}), ElementsAre("", ""));
}

TEST_P(DiskBudgetTest, RewrittenPagesCountUpToTheLeadersLimit) {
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

TEST_P(DiskBudgetTest, RewritingTheRowsOfEarlierRequestsCounts) {
  const TestEntry entry = {{.sql = {kLargeInsert}}, {.sql = {"UPDATE t SET a = randomblob(1000)"}}};
  EXPECT_THAT(errors(entry, {.disk_bytes = 4'500'000}), ElementsAre("", HasSubstr("disk is full")));
}

TEST_P(DiskBudgetTest, CountOfRewrittenPagesDoesNotDependOnTheLayout) {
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

TEST_P(DiskBudgetTest, ChangingItsOwnRowsCountsTheirPagesAgain) {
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

TEST_P(DiskBudgetTest, OpenSavepointsCountWhatTheirJournalsMayHold) {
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

TEST_P(DiskBudgetTest, FreedPagesCountUnderSavepointsAndWithSecureDelete) {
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

TEST_P(DiskBudgetTest, EvictedPagesOfEarlierStatementsStayOutOfJournals) {
  prepare({"CREATE TABLE u(a NOT NULL)", "CREATE TABLE old(a)",
           "INSERT INTO old SELECT zeroblob(3000) FROM n LIMIT 1500"});
  const std::string fills_cache = "INSERT INTO t SELECT zeroblob(1000) FROM n LIMIT 15000";
  const std::string adds = "INSERT INTO u SELECT zeroblob(1000) FROM n LIMIT 8000";
  std::string pins = "INSERT INTO u VALUES(nullif(1, 0))";  // each cursor holds a page
  for (int i = 1; i <= 1500; i++)
    pins += fmt::format(", ((SELECT a FROM old WHERE rowid = {}) IS 1)", i);
  const auto in_one = [&](std::vector<std::string> sql) {
    sql.insert(sql.begin(), fills_cache);
    return TestEntry{{.sql = std::move(sql), .transaction = true}};
  };
  int number = 0;
  for (TestEntry entry :
       {in_one({adds}), in_one({pins}), in_one({"PRAGMA cache_spill = OFF", adds}),
        in_one({"SAVEPOINT a", "INSERT INTO t VALUES(1)", "PRAGMA cache_size = 10",
                "INSERT INTO t VALUES(zeroblob(400000))"}),
        TestEntry{{.sql = {fills_cache}}, {.sql = {adds}, .transaction = true}}}) {
    SCOPED_TRACE(number++);
    prepare({"DELETE FROM t", "DELETE FROM u", "VACUUM"});
    (void)machine_.take_largest_temporary_bytes();
    entry.front().growth = machine_.machine().extent().growth;
    EXPECT_THAT(errors(entry, {.disk_bytes = 64'000'000, .memory_bytes = 1 << 28}), Each(""));
    EXPECT_LT(machine_.take_largest_temporary_bytes(), 100'000U);
  }
}

TEST_P(DiskBudgetTest, RollbackKeepsThePagesThatWereWrittenOutBeforeIt) {
  prepare({"CREATE TABLE u(a UNIQUE)"});
  const char* fails = "UPDATE u SET a = iif(a = 900, -1, -a)";
  errors({{.sql = {"BEGIN", "INSERT INTO u SELECT i FROM n LIMIT 9000", "SAVEPOINT a",
                   "DELETE FROM u WHERE a > 1000", fails, "ROLLBACK TO a", fails, "COMMIT",
                   "INSERT INTO t SELECT sum(a) FROM u",
                   "INSERT INTO t SELECT * FROM pragma_integrity_check"}}},
         {.disk_bytes = 2'000'000});
  EXPECT_THAT(machine_.dump(), HasSubstr("\nt:\n40504500|\nok|\n")) << text_of_last();
}

TEST_P(DiskBudgetTest, ReusingThePagesOfRemovedRowsCounts) {
  const char* adds = "INSERT INTO u SELECT zeroblob(1000) FROM n LIMIT 3200";
  for (const char* size : {"3000", "1"}) {
    for (const std::string removes : {"DROP TABLE t", "DELETE FROM t", "SELECT 1"}) {
      prepare({"DROP TABLE IF EXISTS t; DROP TABLE IF EXISTS u; CREATE TABLE u(a)",
               "CREATE TABLE t AS SELECT zeroblob(3000) AS a FROM n LIMIT 1000",
               fmt::format("UPDATE t SET a = zeroblob({})", size)});
      const std::int64_t growth = machine_.machine().extent().growth;
      errors({{.sql = {removes, adds}, .transaction = true, .growth = growth}},
             {.disk_bytes = 7'000'000, .database_bytes = 4'200'000});
      EXPECT_EQ(text_of_last().find("keeps for a rollback") == std::string::npos,
                removes == "SELECT 1")
          << removes << ": " << text_of_last();
    }
  }
}

TEST_P(DiskBudgetTest, ReuseCountsOneDatabaseAtMostAndAlwaysWithAutoVacuum) {
  const auto last_error_with = [this](const char* first, std::uint64_t disk_bytes) {
    prepare({"DELETE FROM t", "INSERT INTO t SELECT i FROM n LIMIT 4000"});
    const std::int64_t growth = machine_.machine().extent().growth;
    return errors({{.sql = {first, "INSERT INTO t SELECT zeroblob(1000) FROM n LIMIT 4800"},
                    .growth = growth}},
                  {.disk_bytes = disk_bytes, .database_bytes = 4'000'000})
        .back();
  };
  EXPECT_EQ(last_error_with("DELETE FROM t", 12'000'000), "");
  EXPECT_EQ(last_error_with("SELECT 1", 10'000'000), "");
  for (const char* mode : {"FULL", "INCREMENTAL"}) {
    prepare({fmt::format("PRAGMA auto_vacuum = {}", mode), "VACUUM"});
    EXPECT_THAT(last_error_with("SELECT 1", 10'000'000), HasSubstr("disk is full")) << mode;
    EXPECT_EQ(last_error_with("SELECT 1", 12'000'000), "") << mode;
  }
}

TEST_P(DiskBudgetTest, OwnRowsThatAreOverwrittenOrMovedCountAgain) {
  const auto last_error_of = [this](std::vector<std::string> sql) {
    return BudgetFixture::last_error_of(std::move(sql),
                                        {.disk_bytes = 12'000'000, .database_bytes = 1});
  };
  const auto is_full = HasSubstr("keeps for a rollback");
  const std::string table = " TABLE u AS SELECT zeroblob(200000) AS a FROM n LIMIT 25";
  EXPECT_THAT(last_error_of({"CREATE TEMP" + table, "UPDATE u SET a = randomblob(200000)"}),
              is_full);
  EXPECT_EQ(last_error_of({"CREATE" + table, "DROP TABLE u"}), "");
  prepare({"PRAGMA auto_vacuum = FULL", "VACUUM"});
  EXPECT_THAT(last_error_of({"CREATE" + table, "DROP TABLE u"}), is_full);
}

TEST_P(DiskBudgetTest, VacuumCountsItsCopyAndItsWayBack) {
  const auto errors_with = [this](std::uint64_t disk_bytes, std::uint64_t database_bytes) {
    prepare({"DELETE FROM t"});
    const std::int64_t growth = machine_.machine().extent().growth;
    return errors({{.sql = {kLargeInsert, kLargeInsert, "VACUUM"}, .growth = growth}},
                  {.disk_bytes = disk_bytes, .database_bytes = database_bytes});
  };
  EXPECT_THAT(errors_with(13'800'000, 1), ElementsAre("", "", HasSubstr("disk is full")));
  EXPECT_THAT(errors_with(14'800'000, 1), Each(""));
  EXPECT_THAT(errors_with(13'800'000, 0), Each(""));  // after a dry run
}

TEST_P(DiskBudgetTest, LocalReadsGetOnlyTheSpaceThatIsLeft) {
  const char* sorts =
      "SELECT count(*) FROM (SELECT DISTINCT i, zeroblob(500), (SELECT count(*) FROM dbstat) "
      "FROM (SELECT i FROM n LIMIT 2000))";
  constexpr sqlite::Budget kSpaceForEither{.disk_bytes = 4'500'000};
  EXPECT_EQ(error_of(sorts, kSpaceForEither), "");
  EXPECT_THAT(
      errors({{.sql = {sorts, kLargeInsert, sorts, "INSERT INTO t VALUES(1)"}, .unified = true}},
             kSpaceForEither),
      ElementsAre("", "", HasSubstr("disk is full"), ""));
}

TEST_P(DiskBudgetTest, PagesWithFewRowsOrNoneCount) {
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

TEST_P(DiskBudgetTest, OldRowsThatGrowAndShrinkAgainLeaveGaps) {
  prepare({"INSERT INTO t SELECT zeroblob(50) FROM n LIMIT 2000", "CREATE VIEW jobs(k) AS SELECT 1",
           "CREATE TRIGGER work INSTEAD OF INSERT ON jobs BEGIN "
           "UPDATE t SET a = zeroblob(4000) WHERE rowid = new.k; "
           "UPDATE t SET a = zeroblob(50) WHERE rowid = new.k - 3; END"});
  const char* sql = "INSERT INTO jobs SELECT i FROM n LIMIT 1000";
  EXPECT_THAT(error_of(sql, {.disk_bytes = 1'000'000, .database_bytes = 1}), HasSubstr("the gaps"));
  EXPECT_EQ(error_of(sql, {.disk_bytes = 1'000'000}), "");
}

TEST_P(DiskBudgetTest, WalAndJournalOfRandomRequestsFitIntoTheirCount) {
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
    const std::int64_t least = space_with(static_cast<std::uint64_t>(less)) - kUncountedBytes;
    // With a smaller budget, the journal gets fewer evicted pages: see savepoint_journal.c.
    if (machine_.results[0][0].ok() && least < less) {
      if (least <= 0) continue;
      space_with(static_cast<std::uint64_t>(least));
    }
    EXPECT_THAT(text_of_last(), HasSubstr("the request exceeds its limit"));
  }
}

}  // namespace
}  // namespace rqlite::execution
