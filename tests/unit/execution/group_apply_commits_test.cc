// Requests that commit many times: what they take of the disk, and what undoes them.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "fakes/machine_fixture.h"
#include "fakes/seeds.h"

namespace rqlite::execution {
namespace {

using replica::MachineOnDisk;
using replica::TestEntry;
using replica::TestRequest;

constexpr std::uint64_t kDatabaseBytes = 500'000;
constexpr sqlite::Budget kBudget{.disk_bytes = 3 * kDatabaseBytes};
// It changes a quarter of the rows, and all of their pages.
constexpr const char* kSparseUpdate = "UPDATE t SET n = n + 1 WHERE id % 4 = 0";

std::vector<std::string> repeated(const std::string& sql, std::size_t times) {
  std::vector<std::string> all(times, sql);
  return all;
}

// The schema change keeps the statements from sharing a transaction.
TestRequest alone(std::vector<std::string> sql) {
  sql.emplace_back("DROP TABLE IF EXISTS absent");
  return {.sql = std::move(sql), .budget = kBudget};
}

class GroupApplyCommitsTest : public ::testing::Test {
 protected:
  void SetUp() override {
    for (MachineOnDisk* machine : {&machine_, &roomy_}) {
      ASSERT_TRUE(machine->open().ok());
      ASSERT_TRUE(machine
                      ->apply({{{"CREATE TABLE t(id INTEGER PRIMARY KEY, n, b)",
                                 "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 480) "
                                 "INSERT INTO t SELECT i, 0, randomblob(900) FROM n"}}})
                      .ok());
      ASSERT_TRUE(machine->snapshot().ok());
    }
  }

  // Compares with a member that has no budget, and thus compacts little of its WAL.
  void expect_to_fit(TestEntry entry) {
    files_.set_capacity(files_.used_bytes() + kBudget.disk_bytes);
    const Status status = machine_.apply(entry);
    ASSERT_TRUE(status.ok()) << status.text();
    files_.set_capacity(std::nullopt);
    entry.front().budget = {.steps = UINT64_MAX};
    ASSERT_TRUE(roomy_.apply(entry).ok());
    EXPECT_EQ(text_of(machine_.results[0]), text_of(roomy_.results[0]));
    EXPECT_EQ(machine_.dump(), roomy_.dump());
    // The snapshot counts the frames, and a restart has only what it has copied.
    ASSERT_TRUE(machine_.snapshot().ok());
    machine_.close();
    ASSERT_TRUE(machine_.open().ok());
    EXPECT_EQ(machine_.dump(), roomy_.dump());
  }

  static std::string text_of(const std::vector<command::RequestResult>& results) {
    return replica::text_of(results);
  }

  SimFileSystem files_;
  SimFileSystem roomy_files_;
  MachineOnDisk machine_{files_, {}};
  MachineOnDisk roomy_{roomy_files_, {}};
};

TEST_F(GroupApplyCommitsTest, RepeatedUpdatesFit) {
  expect_to_fit({alone(repeated(kSparseUpdate, 20))});
}

TEST_F(GroupApplyCommitsTest, RepeatedVacuumsFit) { expect_to_fit({alone(repeated("VACUUM", 8))}); }

TEST_F(GroupApplyCommitsTest, DumpWithoutTransactionFits) {
  std::string dump;
  for (int i = 0; i < 2000; i++) dump += fmt::format("INSERT INTO t(n) VALUES({});\n", i);
  expect_to_fit({alone({dump})});
}

TEST_F(GroupApplyCommitsTest, BatchOfRequestsThatEachNeedANewConnectionFits) {
  expect_to_fit(TestEntry(20, alone({"PRAGMA recursive_triggers=ON", kSparseUpdate})));
}

TEST_F(GroupApplyCommitsTest, NewConnectionKnowsThePendingSchema) {
  expect_to_fit({alone({"CREATE VIRTUAL TABLE words USING fts5(w)", "CREATE TEMP TABLE k(a)"}),
                 {{"INSERT INTO words VALUES('one')"}},
                 {{"INSERT INTO words VALUES('two')"}}});
  // A write to a virtual table cannot share a transaction, so each has a segment of its own.
  ASSERT_TRUE(
      machine_.apply({{.sql = {"SELECT count(DISTINCT segid) FROM words_idx"}, .unified = true}})
          .ok());
  const std::string segments = text_of(machine_.results[0]);
  ASSERT_TRUE(
      machine_.apply({{.sql = {"SELECT 2 AS \"count(DISTINCT segid)\""}, .unified = true}}).ok());
  EXPECT_EQ(segments, text_of(machine_.results[0]));
}

TEST_F(GroupApplyCommitsTest, RequestThatMeetsAFullDiskLeavesNothing) {
  const std::string before = machine_.dump();
  const TestEntry entry{
      alone({"DELETE FROM t WHERE id = 1", "INSERT INTO t(b) VALUES(zeroblob(600000))"})};
  files_.set_capacity(files_.used_bytes() + 1000);
  ASSERT_EQ(machine_.apply(entry).code(), Code::kDiskFull);
  EXPECT_EQ(machine_.dump(), before);
  files_.set_capacity(std::nullopt);
  ASSERT_TRUE(machine_.resume().ok());
  ASSERT_TRUE(roomy_.apply(entry).ok());
  EXPECT_EQ(text_of(machine_.results[0]), text_of(roomy_.results[0]));
  EXPECT_EQ(machine_.dump(), roomy_.dump());
}

TEST_F(GroupApplyCommitsTest, ErrorUndoesAllOfAnAllOrNothingScript) {
  const std::string before = machine_.dump();
  TestRequest script = alone({kSparseUpdate, kSparseUpdate, "BEGIN", "DROP TABLE t", "COMMIT",
                              "VACUUM", "DROP TABLE t", "CREATE TABLE later(a)"});
  script.unified = script.is_all_or_nothing = true;
  script.setup = "";
  ASSERT_TRUE(machine_.apply({script}).ok());
  EXPECT_EQ(machine_.results[0][0].statements.back().error, "no such table: t");
  EXPECT_EQ(machine_.dump(), before);
  ASSERT_TRUE(machine_.snapshot().ok());
  machine_.close();
  ASSERT_TRUE(machine_.open().ok());
  EXPECT_EQ(machine_.dump(), before);
}

// Recovery replays the WAL of an unfinished snapshot by its checksums.
TEST_F(GroupApplyCommitsTest, CompactedWalSurvivesACrashDuringItsSnapshot) {
  for (const std::uint64_t seed : seeds(12)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    const TestEntry entry{alone(repeated(kSparseUpdate, 2 + random.below(4)))};
    ASSERT_TRUE(machine_.apply(entry).ok());
    ASSERT_TRUE(roomy_.apply(entry).ok());
    files_.freeze_after(random.below(30));
    (void)machine_.snapshot();
    machine_.close();
    files_.crash(SimFileSystem::any_crash(random), random);
    const Status opened = machine_.open();
    ASSERT_TRUE(opened.ok()) << opened.text();
    if (machine_.index() < roomy_.index()) {
      ASSERT_TRUE(machine_.apply(entry).ok());
    }
    ASSERT_EQ(machine_.dump(), roomy_.dump());
    ASSERT_TRUE(machine_.snapshot().ok());
  }
}

}  // namespace
}  // namespace rqlite::execution
