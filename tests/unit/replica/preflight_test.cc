#include "storage/replica/propose/preflight.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>

#include "fakes/machine_fixture.h"
#include "fakes/random_statements.h"
#include "fakes/seeds.h"

namespace rqlite::replica {
namespace {

// It adds nothing, but changes a row on each of 200 pages.
constexpr const char* kSparseUpdate = "UPDATE t SET n = 1";
constexpr const char* kOneRow = "INSERT INTO t(n) VALUES(1)";
constexpr const char* kFill =
    "INSERT INTO t(n, v) WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 200) "
    "SELECT 0, zeroblob(3000) FROM c";

class PreflightTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(machine_.open().ok());
    ASSERT_TRUE(
        machine_
            .apply({{{"CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, n, v)", kFill,
                      "CREATE TABLE fires(a)",
                      "CREATE TRIGGER r AFTER INSERT ON fires BEGIN UPDATE t SET n = 1; END"}}})
            .ok());
  }
  void leave_free(std::uint64_t bytes) { files_.set_capacity(files_.used_bytes() + bytes); }

  // The error; empty if the request fits.
  std::string run(const TestRequest& request, const DiskWatch::Terms& terms = {}) {
    const DeferredWrite write{batch_of({request}), std::nullopt, std::nullopt, nullptr};
    const WritePlan plan{.header = {.level = command::kLevelMax}, .disk = terms};
    return preflight_.run(machine_.machine(), write, plan).text();
  }

  SimFileSystem files_;
  MachineOnDisk machine_{files_, {}};
  Preflight preflight_{[this] { return Resources{.free_bytes = *files_.free_bytes("/data")}; },
                       [] { return Status(); }, machine_.clock()};
};

TEST_F(PreflightTest, WriteThatChangesTooManyPagesIsRefused) {
  const std::string before = machine_.dump();
  leave_free(200'000);
  EXPECT_EQ(run({{kSparseUpdate}}), kDoesNotFit);
  EXPECT_EQ(run({{"INSERT INTO fires VALUES(1)"}}), kDoesNotFit);
  leave_free(100'000'000);
  EXPECT_EQ(run({{kSparseUpdate}}), "");
  EXPECT_EQ(run({{kSparseUpdate}}, {.reserved_bytes = 99'900'000}), kDoesNotFit);
  EXPECT_EQ(machine_.dump(), before);
}

TEST_F(PreflightTest, FullDiskTakesOnlyAWriteThatAddsNoRows) {
  const DiskWatch::Terms full{.is_disk_full = true, .may_add_rows = false};
  EXPECT_EQ(run({{kFill}}, full), kOnlyReserveLeft);
  EXPECT_EQ(run({{"DELETE FROM t WHERE id < 100"}}, full), "");
}

TEST_F(PreflightTest, WriteLeavesNoFileAndNoSetting) {
  const std::string before = machine_.dump();
  EXPECT_EQ(run({{"PRAGMA foreign_keys=ON", kSparseUpdate, "VACUUM INTO '/copy'", "VACUUM"}}), "");
  EXPECT_FALSE(*files_.exists("/copy"));
  EXPECT_EQ(machine_.dump(), before);
  EXPECT_FALSE(machine_.writer().shared_foreign_keys());
}

TEST_F(PreflightTest, FailedReadDoesNotAffectTheNextOne) {
  for (std::uint64_t reads = 0;; reads++) {
    // After this write, the connection for preflights has to read its pages again.
    ASSERT_TRUE(machine_.apply({{{kOneRow}}}).ok());
    ASSERT_EQ(run({{kOneRow}}), "") << reads;
    ASSERT_TRUE(machine_.apply({{{kOneRow}}}).ok());
    files_.fail_read_after(reads);
    run({{kOneRow}});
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
    const Preflight preflight([] { return Resources(); },
                              [&] { return polls_left-- > 0 ? Status() : invalid("not leader"); },
                              tried.clock());
    for (std::uint64_t index = 2; index < 42; index++) {
      const TestEntry entry = statements.entry();
      for (const TestRequest& request : entry) {
        polls_left = random.below(12);
        const DeferredWrite write{batch_of({request}), std::nullopt, std::nullopt, nullptr};
        const WritePlan plan{.header = {.level = command::kLevelMax}, .disk = DiskWatch::Terms()};
        const execution::SessionState before = tried.writer().state();
        (void)preflight.run(tried.machine(), write, plan);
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
