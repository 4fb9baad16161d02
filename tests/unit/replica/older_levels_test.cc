#include "storage/replica/propose/older_levels.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "fakes/machine_fixture.h"
#include "fakes/random_statements.h"
#include "fakes/seeds.h"
#include "storage/command/request.h"
#include "storage/replica/propose/preflight.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

// It adds nothing, but changes a row on each of 200 pages.
constexpr const char* kSparseUpdate = "UPDATE t SET n = 1";
constexpr const char* kOneRow = "INSERT INTO t(n) VALUES(1)";
constexpr const char* kEndless =
    "WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c) SELECT count(*) FROM c";
constexpr const char* kFill =
    "INSERT INTO t(n, v) WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 200) "
    "SELECT 0, zeroblob(3000) FROM c";
constexpr command::StreamPlace kQueued{.member = 1, .epoch = 5, .first = 5};

class PreflightTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(machine_.open().ok());
    ASSERT_TRUE(
        machine_
            .apply({{{"CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, n, v)", kFill,
                      "CREATE VIRTUAL TABLE words USING fts5(w)", "CREATE TABLE fires(a)",
                      "CREATE TRIGGER r AFTER INSERT ON fires BEGIN UPDATE t SET n = 1; END"}}})
            .ok());
    leave_free(200'000);
  }
  void leave_free(std::uint64_t bytes) { files_.set_capacity(files_.used_bytes() + bytes); }

  // For each request "ok", "refused", or how many statements may run; or the error of the batch.
  std::string run(const TestEntry& entry, const std::optional<command::StreamPlace>& place,
                  TimePoint deadline) {
    DeferredWrite write{batch_of(entry), place, std::nullopt, nullptr};
    plan_ = plan_write({.level = level_}, resources_,
                       {.bytes = write.batch.size(),
                        .has_one_request = entry.size() == 1,
                        .is_queued = place.has_value(),
                        .deferrals = level_ == command::kFifthLevel ? 1 : 0});
    const Status status = preflight_.run(machine_.machine(), write, plan_, resources_, deadline);
    if (!status.ok()) return status.text();
    std::string text;
    command::any_request(write.batch, [&text](BytesView request) {
      const command::RequestReader reader(request);
      text += !reader.refusal().empty()         ? "refused "
              : reader.runs_max() != UINT64_MAX ? std::to_string(reader.runs_max()) + " "
                                                : "ok ";
      return false;
    });
    return text;
  }
  std::string check(const std::vector<std::string>& requests,
                    const std::optional<command::StreamPlace>& place = std::nullopt) {
    TestEntry entry;
    for (const std::string& sql : requests) entry.push_back({{sql}});
    return run(entry, place, TimePoint::max());
  }
  // A millisecond passes before each statement, and now and then while it runs.
  std::string time(const TestRequest& request, Nanos timeout = 100ms) {
    files_.set_capacity(std::nullopt);
    resources_ = {};
    return run({request}, std::nullopt, machine_.clock().now() + timeout);
  }

  SimFileSystem files_;
  MachineOnDisk machine_{files_, {}};
  std::uint32_t level_ = command::kFourthLevel;
  Resources resources_{.free_bytes = 1 << 30, .database_bytes = 1 << 30};
  WritePlan plan_;
  std::uint64_t most_used_bytes_ = 0;
  int asked_ = 0;  // grows with each run
  Preflight preflight_{[this] { return Resources{.free_bytes = *files_.free_bytes("/data")}; },
                       [this] {
                         asked_++;
                         most_used_bytes_ = std::max(most_used_bytes_, files_.used_bytes());
                         machine_.clock().advance(1ms);
                         return Status();
                       },
                       machine_.clock()};
};

TEST_F(PreflightTest, WriteThatChangesTooManyPagesIsRefused) {
  const std::string before = machine_.dump();
  for (const std::uint32_t level : {3, 4, 5}) {
    level_ = level;
    EXPECT_EQ(check({kSparseUpdate}), kDoesNotFit);
    EXPECT_EQ(check({"INSERT INTO fires VALUES(1)"}), kDoesNotFit);
    leave_free(100'000'000);
    EXPECT_EQ(check({kSparseUpdate}), "ok ");
    leave_free(200'000);
  }
  EXPECT_EQ(machine_.dump(), before);
}

// Members of release 0.4.0 stall if a group's journal does not fit.
TEST_F(PreflightTest, JournalMustFitIfTheMembersWillGroupTheRequest) {
  const auto journal_bytes = [this](std::uint32_t level) {
    level_ = level;
    files_.set_capacity(std::nullopt);
    (void)machine_.take_largest_temporary_bytes();
    EXPECT_EQ(check({"UPDATE t SET n = abs(n + 1)"}), "ok ");
    return machine_.take_largest_temporary_bytes();
  };
  EXPECT_GT(journal_bytes(command::kFourthLevel), 500'000U);
  EXPECT_EQ(journal_bytes(command::kFifthLevel), 0U);
}

TEST_F(PreflightTest, TimedStatementsShareOneTransaction) {
  const std::uint64_t before = files_.used_bytes();
  most_used_bytes_ = 0;
  EXPECT_EQ(time({{"INSERT INTO words VALUES('a')", kOneRow, kOneRow}}), "ok ");
  EXPECT_LE(most_used_bytes_, before);
}

TEST_F(PreflightTest, LeaderEnforcesTheBudgetThatAnEntryBelowLevel4CannotHave) {
  files_.set_capacity(std::nullopt);
  level_ = command::kThirdLevel;
  resources_ = {.write_timeout = 1s, .steps_per_second = 100'000, .free_bytes = 1 << 30};
  EXPECT_EQ(check({kEndless}), "refused ");
  EXPECT_EQ(check({"SELECT count(*) FROM t", kEndless, kOneRow}, kQueued), "ok refused ok ");
  resources_ = {.write_timeout = 1s,
                .steps_per_second = 100'000'000,
                .memory_bytes = 6'000'000,
                .free_bytes = 1 << 30};
  EXPECT_EQ(check({"SELECT max(length(hex(zeroblob(id * 10000)))) FROM t"}), "refused ");
  EXPECT_EQ(check({"SELECT max(length(hex(zeroblob(id)))) FROM t"}), "ok ");
}

TEST_F(PreflightTest, StatementsWithoutLoopsDoNotRunTwice) {
  EXPECT_EQ(check({kOneRow, "UPDATE t SET n = 1 WHERE id = 7",
                   "INSERT INTO t(id) VALUES(7) ON CONFLICT DO UPDATE SET n = n + 1"}),
            "ok ok ok ");
  EXPECT_EQ(asked_, 0);
  EXPECT_NE(plan_.header.budget.rewritten_bytes, 0U);
}

TEST_F(PreflightTest, LargeWriteMustFitInLogWalAndMainFile) {
  const auto check_value = [this](std::size_t bytes, std::uint64_t free_bytes) {
    leave_free(free_bytes);
    resources_ = {.free_bytes = free_bytes};
    return check({"INSERT INTO t(v) VALUES('" + std::string(bytes, 'x') + "')"});
  };
  EXPECT_EQ(check_value(17'000'000, 40'000'000), kDoesNotFit);
  EXPECT_EQ(check_value(17'000'000, 55'000'000), "ok ");
}

TEST_F(PreflightTest, QueuedWriteFailsAloneAndOnce) {
  EXPECT_EQ(check({kOneRow, kSparseUpdate}, kQueued), "ok refused ");
  asked_ = 0;
  EXPECT_EQ(check({kOneRow, kSparseUpdate}, kQueued), "ok refused ");
  EXPECT_EQ(asked_, 0);
}

TEST_F(PreflightTest, MeasurementReplacesTheEstimatesOfTheBudget) {
  for (const std::uint32_t level : {4, 4, 5}) {  // the queue sends it again
    level_ = level;
    leave_free(100'000'000);
    EXPECT_EQ(check({kSparseUpdate}, kQueued), "ok ");
    const sqlite::Budget& budget = plan_.header.budget;
    EXPECT_EQ(budget, budget.without_estimates());
    EXPECT_GT(budget.disk_bytes, 30'000'000U);
    EXPECT_LT(budget.disk_bytes, 70'000'000U);
    EXPECT_EQ(plan_.header.spare_bytes.has_value(), level == 5);
  }
}

TEST_F(PreflightTest, PagesOfABatchMustFitTogether) {
  leave_free(resources_.wal_bytes_max() + 700'000);
  const auto part = [](int number) {
    return "UPDATE t SET n = 1 WHERE id % 4 = " + std::to_string(number);
  };
  EXPECT_EQ(check({part(0), part(1), part(2), part(3)}, kQueued), "ok ok ok refused ");
  EXPECT_EQ(check({part(0), part(1), part(0), part(1), part(0)}, kQueued), "ok ok ok ok ok ");
}

TEST_F(PreflightTest, WriteLeavesNoFileAndNoSetting) {
  files_.set_capacity(std::nullopt);
  const TestRequest request{
      {"PRAGMA foreign_keys=ON", kSparseUpdate, "VACUUM INTO '/copy'", "VACUUM"}};
  const std::string before = machine_.dump();
  EXPECT_EQ(run({request}, std::nullopt, TimePoint::max()), "ok ");
  EXPECT_FALSE(*files_.exists("/copy"));
  EXPECT_EQ(machine_.dump(), before);
  EXPECT_FALSE(machine_.writer().shared_foreign_keys());
}

TEST_F(PreflightTest, OnlyStatementsThatEndInTimeRun) {
  EXPECT_EQ(time({{kOneRow}}, 0s), "context deadline exceeded");
  EXPECT_EQ(time({{kOneRow, kOneRow}}), "ok ");
  EXPECT_EQ(time({{kOneRow, kEndless, kOneRow}}), "1 ");
  EXPECT_EQ(time({.sql = {kOneRow, kEndless}, .transaction = true}), "1 ");
  EXPECT_EQ(time({.sql = {kOneRow, kEndless, "SELECT 1"}, .unified = true}), "1 ");
  EXPECT_EQ(time({{"", kOneRow, "", kEndless}}), "1 ");
  EXPECT_EQ(time({{"INSERT INTO words VALUES('a')", "CREATE TEMP TABLE x(a)", kEndless}}), "2 ");
}

TEST_F(PreflightTest, StatementsThatFailHaveRun) {
  const char* const conflicts = "INSERT OR ROLLBACK INTO t(id) VALUES(1)";
  EXPECT_EQ(time({{"INSERT INTO nowhere VALUES(1)", conflicts, kEndless}}), "2 ");
  // In a transaction, nothing runs after the first failure.
  EXPECT_EQ(time({.sql = {conflicts, kEndless}, .transaction = true}), "ok ");
}

TEST_F(PreflightTest, TimeoutRefusesTransactionControl) {
  for (const char* sql : {"BEGIN", "COMMIT", "SAVEPOINT s", "VACUUM", "PRAGMA foreign_keys=1",
                          "VACUUM INTO '/f'", "INSERT INTO t(n) VALUES(1); SELECT 1"}) {
    EXPECT_EQ(time({{sql}}),
              "db_timeout needs statements that run in a transaction, each on its own")
        << sql;
  }
}

TEST_F(PreflightTest, FailedReadDoesNotAffectTheNextOne) {
  files_.set_capacity(std::nullopt);
  for (std::uint64_t reads = 0;; reads++) {
    // After this write, the connection for preflights has to read its pages again.
    ASSERT_TRUE(machine_.apply({{{kOneRow}}}).ok());
    ASSERT_EQ(time({{kOneRow}}), "ok ") << reads;
    ASSERT_TRUE(machine_.apply({{{kOneRow}}}).ok());
    files_.fail_read_after(reads);
    time({{kOneRow}});
    if (files_.fail_read_after(std::nullopt)) {
      EXPECT_GT(reads, 0U);
      return;
    }
  }
}

TEST(PreflightOfAnythingTest, LeavesEverythingAsItWasWhereverItEnds) {
  for (const std::uint64_t seed : seeds(15)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    RandomStatements statements(seed + 5000);
    Random random(seed);
    MachineOnDisk::Options options;
    options.foreign_keys = random.chance(0.5);
    SimFileSystem tried_files;
    SimFileSystem untried_files;
    MachineOnDisk tried(tried_files, options);
    MachineOnDisk untried(untried_files, options);
    for (MachineOnDisk* each : {&tried, &untried}) {
      ASSERT_TRUE(each->open().ok());
      ASSERT_TRUE(each->apply(RandomStatements::schema()).ok());
    }
    std::uint64_t polls_left = 0;
    Preflight preflight([] { return Resources(); },
                        [&] { return polls_left-- > 0 ? Status() : invalid("not leader"); },
                        tried.clock());
    for (std::uint64_t index = 2; index < 42; index++) {
      const TestEntry entry = statements.entry();
      for (const TestRequest& request : entry) {
        polls_left = random.below(12);
        DeferredWrite write{batch_of({request}), std::nullopt, std::nullopt, nullptr};
        WritePlan plan{.header = {.level = command::kFifthLevel}, .disk = DiskWatch::Terms()};
        const execution::SessionState before = tried.writer().state();
        (void)preflight.run(tried.machine(), write, plan, {}, TimePoint::max());
        ASSERT_EQ(tried.writer().state(), before) << sql_of(entry);
      }
      ASSERT_TRUE(tried.apply(entry).ok());
      ASSERT_TRUE(untried.apply(entry).ok());
      ASSERT_EQ(text_of(tried.results[0]), text_of(untried.results[0])) << sql_of(entry);
      ASSERT_EQ(tried.writer().state(), untried.writer().state()) << sql_of(entry);
      if (random.chance(0.1)) {
        ASSERT_TRUE(tried.snapshot().ok());
      }
    }
    ASSERT_EQ(tried.dump() + tried.kept(), untried.dump() + untried.kept());
  }
}

}  // namespace
}  // namespace rqlite::replica
