// Tests a member whose release does not support the cluster's new level.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fakes/machine_fixture.h"

namespace rqlite::replica {
namespace {

using ::testing::HasSubstr;

const TestEntry kCreated = {{{"CREATE TABLE t(x)"}}};
const TestEntry kInserted = {{{"INSERT INTO t VALUES(1)"}}};
const std::uint32_t kNext = command::kLevelMax + 1;

TEST(ClusterLevelTest, ALevelThatIsSupportedIsTakenIn) {
  SimFileSystem files;
  MachineOnDisk machine(files, {});
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply_batch({kCreated, level_rises(command::kLevelMax), kInserted}).ok());
  EXPECT_EQ(machine.machine().now().state.level, command::kLevelMax);
  ASSERT_TRUE(machine.snapshot().ok());
  machine.close();
  ASSERT_TRUE(machine.open().ok());
  EXPECT_EQ(machine.machine().now().state.level, command::kLevelMax);
}

// A missing function ends a script, and a missing table does not.
TEST(ClusterLevelTest, FirstErrorOfAStatementStaysWhetherOrNotTheMemberKnowsItsView) {
  const auto error_at = [](std::uint32_t level, bool knows_view) {
    SimFileSystem files;
    MachineOnDisk machine(files, {});
    EXPECT_TRUE(machine.open().ok());
    const auto apply = [&](const std::string& sql) {
      EXPECT_TRUE(
          machine.apply({{.sql = {sql}, .budget = {.steps = 100'000}, .level = level}}).ok());
      return machine.results.at(0).at(0).statements.at(0).error;
    };
    apply("CREATE TABLE t(x)");
    apply("CREATE VIEW v AS SELECT x FROM t");
    if (knows_view) apply("INSERT INTO t SELECT x FROM v");
    return apply("UPDATE t SET x = initcap((SELECT x FROM v JOIN missing))");
  };
  EXPECT_EQ(error_at(command::kSixthLevel, true), error_at(command::kSixthLevel, false));
  EXPECT_NE(error_at(command::kFifthLevel, true), error_at(command::kFifthLevel, false));
}

TEST(ClusterLevelTest, AnEarlierReleaseStopsInFrontOfItAndLosesNothing) {
  SimFileSystem files;
  {
    MachineOnDisk machine(files, {});
    ASSERT_TRUE(machine.open().ok());
    const Status status = machine.apply_batch({kCreated, level_rises(kNext), kInserted});
    EXPECT_EQ(status.code(), Code::kFailed);
    EXPECT_THAT(status.text(), HasSubstr("start release v99, or a later one"));
    EXPECT_EQ(machine.index(), 1u);
  }
  MachineOnDisk machine(files, {});
  ASSERT_TRUE(machine.open().ok());
  EXPECT_EQ(machine.apply_batch({kCreated, level_rises(kNext)}).code(), Code::kFailed);
}

// This release leaves the later one exactly what all members had applied.
TEST(ClusterLevelTest, ALaterReleaseTakesOverAtTheEntryThatRaisesTheLevel) {
  SimFileSystem files;
  {
    MachineOnDisk::Options options;
    options.level_max = kNext;
    MachineOnDisk machine(files, options);
    ASSERT_TRUE(machine.open().ok());
    auto reader =
        sqlite::Connection::open_reader(machine.paths().main(), false, machine.vfs_name());
    ASSERT_TRUE(reader.ok());
    ASSERT_TRUE((*reader)->execute("BEGIN; SELECT 1 FROM sqlite_schema").ok());
    // The machine asks to end the read that blocks the snapshot.
    EXPECT_EQ(machine.apply_batch({kCreated, level_rises(kNext), kInserted}).code(),
              Code::kUnavailable);
    EXPECT_EQ(machine.reads_ended(), 1);
    ASSERT_TRUE((*reader)->execute("ROLLBACK").ok());
    EXPECT_EQ(machine.resume().code(), Code::kSuperseded);
    EXPECT_EQ(machine.snapshot_index(), 2u);
  }
  // Other releases now refuse the directory before they change it.
  MachineOnDisk machine(files, {});
  EXPECT_THAT(machine.open().text(), HasSubstr("needs cluster level " + std::to_string(kNext)));
}

TEST(ClusterLevelTest, SnapshotBelowTheLowestLevelIsLeftToTheEarlierRelease) {
  SimFileSystem files;
  SimFileSystem other_files;
  MachineOnDisk sender(files, {});
  ASSERT_TRUE(sender.open().ok());
  ASSERT_TRUE(sender.apply_batch({kCreated, level_rises(command::kLevelMax - 1)}).ok());
  ASSERT_TRUE(sender.snapshot().ok());
  MachineOnDisk::Options options;
  options.level_min = command::kLevelMax;
  MachineOnDisk receiver(other_files, options);
  ASSERT_TRUE(receiver.open().ok());
  EXPECT_EQ(receiver.install(sender.send()).code(), Code::kSuperseded);
  EXPECT_EQ(receiver.snapshot_index(), 0u);

  ASSERT_TRUE(sender.apply(level_rises(command::kLevelMax)).ok());
  ASSERT_TRUE(sender.snapshot().ok());
  EXPECT_TRUE(receiver.install(sender.send()).ok());
}

}  // namespace
}  // namespace rqlite::replica
