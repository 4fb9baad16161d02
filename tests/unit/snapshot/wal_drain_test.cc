// Snapshots on a disk that holds the new pages only once.
#include "storage/snapshot/wal_drain.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>

#include "fakes/captured_log.h"
#include "fakes/seeds.h"
#include "snapshot/snapshotter_fixture.h"
#include "storage/snapshot/recovery.h"
#include "storage/sqlite/connection.h"

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

constexpr std::uint64_t kFreeBytes = 40'000;

TestEntry insert_pages(int count) {
  return {
      {{"INSERT INTO t(v, b) WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "
        "SELECT i, hex(randomblob(1500)) FROM n LIMIT " +
        std::to_string(count)}}};
}

// A node whose WAL has new, changed, repeated and freed pages, and that no checkpoint fits on.
struct CrowdedNode {
  explicit CrowdedNode(std::uint64_t drain_from = kFreeBytes / 2)
      : machine(files,
                {.snapshots = {.drain_free_bytes_min = drain_from, .drain_waits_for_reads = 0ms}}) {
    EXPECT_TRUE(machine.open().ok());
    EXPECT_TRUE(machine.apply_batch({kCreate, insert_pages(5)}).ok());
    EXPECT_TRUE(machine.snapshot().ok());
    old_content = machine.dump();
    for (const TestEntry& entry :
         {insert_pages(60), TestEntry{{{"DELETE FROM t WHERE id > 30"}}}, TestEntry{{{"VACUUM"}}},
          TestEntry{{{"UPDATE t SET v = -v WHERE id % 3 = 0"}}}, insert_pages(4)}) {
      EXPECT_TRUE(machine.apply(entry).ok());
    }
    content = machine.dump();
    files.set_capacity(files.used_bytes() + kFreeBytes);
  }

  std::unique_ptr<sqlite::Connection> open_reader() const {
    return std::move(
        *sqlite::Connection::open_reader(machine.paths().main(), false, machine.vfs_name()));
  }

  CapturedLog log;
  SimFileSystem files;
  MachineOnDisk machine;
  std::string old_content;
  std::string content;
};

std::int64_t count_rows(sqlite::Connection& connection) {
  std::string_view sql = "SELECT count(b) FROM t";
  sqlite::Error error;
  sqlite::Statement statement = connection.prepare(sql, false, error);
  const bool has_row = error.ok() && statement.step(error) == sqlite::Statement::Step::kRow;
  return has_row ? statement.column(0).integer : -1;
}

TEST(WalDrainTest, SnapshotSucceedsAndFreesTheSpaceOfTheWal) {
  CrowdedNode node;
  ASSERT_EQ(node.machine.snapshot().text(), "");
  EXPECT_EQ(node.machine.snapshotter().counters().drained, 1U);
  EXPECT_EQ(node.machine.dump(), node.content);
  EXPECT_GT(*node.files.free_bytes("/data"), 5 * kFreeBytes);
  node.machine.close();
  ASSERT_TRUE(node.machine.open().ok());
  EXPECT_EQ(node.machine.dump(), node.content);
}

TEST(WalDrainTest, OpenConnectionsGoOnWithTheEmptyWal) {
  CrowdedNode node;
  std::unique_ptr<sqlite::Connection> reader = node.open_reader();
  EXPECT_EQ(count_rows(*reader), 34);
  ASSERT_TRUE(node.machine.snapshot().ok());
  EXPECT_EQ(count_rows(*reader), 34);
  ASSERT_TRUE(node.machine.apply(insert_pages(3)).ok());
  EXPECT_EQ(count_rows(*reader), 37);
  ASSERT_TRUE(node.machine.snapshot().ok());
  const std::string content = node.machine.dump();
  reader.reset();
  node.machine.close();
  ASSERT_TRUE(node.machine.open().ok());
  EXPECT_EQ(node.machine.dump(), content);
}

TEST(WalDrainTest, OpenReadPutsItOff) {
  CrowdedNode node;
  const std::unique_ptr<sqlite::Connection> reader = node.open_reader();
  ASSERT_TRUE(reader->execute("BEGIN; SELECT 1 FROM t").ok());
  EXPECT_THAT(node.machine.snapshot().text(), HasSubstr("a read keeps the WAL"));
  EXPECT_GT(node.machine.reads_ended(), 0);
  ASSERT_TRUE(node.machine.apply(insert_pages(1)).ok());
  EXPECT_EQ(count_rows(*reader), 34);
  ASSERT_TRUE(reader->roll_back().ok());
  node.machine.clock().advance(1min);
  ASSERT_EQ(node.machine.snapshot().text(), "");
  EXPECT_EQ(count_rows(*reader), 35);
}

TEST(WalDrainTest, ViewsAreLost) {
  CrowdedNode node;
  const std::unique_ptr<View> view = std::move(*node.machine.machine().take_view());
  ASSERT_TRUE(node.machine.snapshot().ok());
  EXPECT_NE(view->why_lost(), nullptr);
  EXPECT_EQ((*node.machine.machine().take_view())->why_lost(), nullptr);
}

TEST(WalDrainTest, FailedCheckpointGivesItsSpaceBack) {
  CrowdedNode node(UINT64_MAX);
  EXPECT_EQ(node.machine.snapshot().code(), Code::kDiskFull);
  EXPECT_EQ(*node.files.free_bytes("/data"), kFreeBytes);
  EXPECT_EQ(node.machine.dump(), node.content);
}

TEST(WalDrainTest, StartFinishesASnapshotWhoseCheckpointDoesNotFit) {
  CrowdedNode node(UINT64_MAX);
  ASSERT_EQ(node.machine.snapshot().code(), Code::kDiskFull);
  node.machine.close();
  ASSERT_EQ(node.machine.open().text(), "");
  EXPECT_EQ(node.machine.dump(), node.content);
}

TEST(WalDrainTest, EndsAlthoughOtherFilesTakeAllSpaceThatItFrees) {
  CrowdedNode node(/*drain_from=*/UINT64_MAX);
  ASSERT_EQ(node.machine.snapshot().code(), Code::kDiskFull);  // which leaves an intent
  node.machine.close();
  {
    const DatabaseFiles& paths = node.machine.paths();
    SlotFile slot = *SlotFile::open(node.files, paths.snapshot(), {});
    SnapshotRecord record = *decode_snapshot_record(slot.value());
    const std::unique_ptr<File> main = *node.files.open(paths.main(), FileSystem::Open::kExisting);
    const std::unique_ptr<File> wal = *node.files.open(paths.wal(), FileSystem::Open::kExisting);
    const auto free_bytes = [&]() -> std::uint64_t {
      if (record.phase == SnapshotRecord::Phase::kDrain)
        node.files.set_capacity(node.files.used_bytes());
      return *node.files.free_bytes("/data");
    };
    ASSERT_EQ(WalDrain(*main, *wal, slot, record).run(free_bytes).text(), "");
  }
  node.files.set_capacity(std::nullopt);
  ASSERT_TRUE(node.machine.open().ok());
  EXPECT_EQ(node.machine.dump(), node.content);
}

TEST(WalDrainTest, CrashAtEveryStepLosesNothing) {
  for (const std::uint64_t seed : seeds(3)) {
    int resumed = 0;
    Status taken(Code::kFailed, "not tried");
    for (std::uint64_t step = 0; !taken.ok(); step += steps_apart()) {
      SCOPED_TRACE("crash after " + std::to_string(step) + ", seed " + std::to_string(seed));
      ASSERT_LT(step, 1000U);
      CrowdedNode node;
      const std::uint64_t index = node.machine.index();
      node.files.freeze_after(step);
      taken = node.machine.snapshot();
      Random random(seed * 1000 + step);
      for (int start = 0; start < 3; start++) {  // these crash, too
        node.machine.close();
        node.files.crash(SimFileSystem::any_crash(random), random);
        const auto record = read_snapshot_record(node.files, node.machine.paths());
        if (record->phase == SnapshotRecord::Phase::kDrain) resumed++;
        node.files.freeze_after(random.below(100));
        (void)node.machine.open();
      }
      node.machine.close();
      node.files.crash(SimFileSystem::any_crash(random), random);
      ASSERT_EQ(node.machine.open().text(), "");
      const bool is_new = node.machine.index() == index;
      ASSERT_TRUE(is_new || !taken.ok());
      ASSERT_EQ(node.machine.dump(), is_new ? node.content : node.old_content);
    }
    EXPECT_GT(resumed, 0);
  }
}

TEST(WalDrainTest, DiskThatIsFullAtAnyStepLosesNothing) {
  std::uint64_t steps = 0;
  {
    CrowdedNode node;
    const std::uint64_t before = node.files.operations();
    ASSERT_TRUE(node.machine.snapshot().ok());
    steps = node.files.operations() - before;
  }
  for (std::uint64_t step = 0; step < steps; step += steps_apart()) {
    SCOPED_TRACE("full at operation " + std::to_string(step));
    CrowdedNode node;
    const std::uint64_t index = node.machine.index();
    node.files.fail_after(step, ENOSPC);
    if (node.machine.snapshot().code() != Code::kFailed) {
      ASSERT_EQ(node.machine.dump(), node.content);
      ASSERT_TRUE(node.machine.apply(insert_pages(1)).ok());
    }
    node.machine.close();
    Random random(step);
    node.files.crash(SimFileSystem::any_crash(random), random);
    ASSERT_EQ(node.machine.open().text(), "");
    ASSERT_EQ(node.machine.dump(), node.machine.index() == index ? node.content : node.old_content);
  }
}

}  // namespace
}  // namespace rqlite::snapshot
