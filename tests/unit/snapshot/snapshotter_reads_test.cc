// Snapshots beside reads that would let the WAL take the disk.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <memory>

#include "snapshot/snapshotter_fixture.h"
#include "storage/sqlite/connection.h"

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kWalBytesForReads = 200'000;

// A read begins before each write, and ends two writes later, or when the snapshotter waits for it.
class OverlappingReadsTest : public ::testing::TestWithParam<bool> {
 protected:
  MachineOnDisk::Options options() {
    MachineOnDisk::Options options = GetParam() ? in_two_steps() : MachineOnDisk::Options();
    options.snapshots.urgent_wal_bytes = kWalBytesForReads / 4;
    options.await_reads = [this] {
      waits_++;
      if (reads_end_) reads_.clear();
    };
    return options;
  }

  // Returns the largest size of the WAL.
  std::uint64_t write(int rows, Nanos apart = 100ms) {
    EXPECT_TRUE(machine_.open().ok());
    EXPECT_TRUE(machine_.apply(kCreate).ok());
    machine_.snapshotter().set_wal_bytes_for_reads(kWalBytesForReads);
    std::uint64_t largest = 0;
    for (int i = 0; i < rows; i++) {
      reads_.push_back(std::move(
          *sqlite::Connection::open_reader(machine_.paths().main(), false, machine_.vfs_name())));
      EXPECT_TRUE(reads_.back()->execute("BEGIN; SELECT 1 FROM t").ok());
      if (reads_.size() > 2) reads_.pop_front();
      machine_.clock().advance(apart);
      EXPECT_EQ(machine_.apply(insert_row(i)).text(), "");
      largest = std::max(largest, machine_.snapshotter().wal_bytes_now());
    }
    return largest;
  }

  SimFileSystem files_;
  MachineOnDisk machine_{files_, options()};
  std::deque<std::unique_ptr<sqlite::Connection>> reads_;
  bool reads_end_ = true;
  int waits_ = 0;
};

TEST_P(OverlappingReadsTest, SnapshotWaitsForThemOnceTheWalIsTooLarge) {
  EXPECT_LT(write(200), kWalBytesForReads * 5 / 4);
  EXPECT_LT(waits_, 15);
  EXPECT_EQ(machine_.snapshotter().counters().moved, 0U);
}

TEST_P(OverlappingReadsTest, BoundHoldsHoweverFastTheWritesCome) {
  EXPECT_LT(write(200, 1us), kWalBytesForReads * 5 / 4);
}

TEST_P(OverlappingReadsTest, ReadsThatDoNotEndHoldUpOnlyOneSnapshot) {
  reads_end_ = false;
  EXPECT_GT(write(50), kWalBytesForReads * 5 / 4);
  EXPECT_EQ(waits_, 1);
}

INSTANTIATE_TEST_SUITE_P(InTwoSteps, OverlappingReadsTest, ::testing::Bool());

TEST_F(SnapshotterTest, LargeWalGivesItsSpaceBackWithoutAWrite) {
  MachineOnDisk machine(files_, {.snapshots = {.wal_bytes_kept = 20'000}});
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply({{{"CREATE TABLE large AS SELECT zeroblob(300000)"}}}).ok());
  ASSERT_TRUE(machine.snapshot().ok());
  const std::string content = machine.dump();
  EXPECT_GT(wal_bytes(), 300'000U);
  machine.clock().advance(1s);
  ASSERT_TRUE(machine.poll().ok());
  EXPECT_EQ(wal_bytes(), 20'000U);
  EXPECT_EQ(machine.dump(), content);
}

TEST_F(SnapshotterTest, ViewKeepsItsFramesWhenTheWalIsEmptied) {
  MachineOnDisk machine(files_, {});
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply_batch({kCreate, insert_row(1)}).ok());
  const Bytes before = *files_.read_file(machine.paths().wal());
  const std::unique_ptr<View> view = std::move(*machine.machine().take_view());
  ASSERT_TRUE(machine.snapshot().ok());
  ASSERT_TRUE(machine.snapshotter().empty_wal().ok());
  ASSERT_EQ(wal_bytes(), 0U);
  Bytes seen(before.size(), '\0');
  ASSERT_TRUE(view->read(sqlite::DatabaseFile::kWal, 0, seen.data(), seen.size()));
  EXPECT_EQ(seen, before);
}

}  // namespace
}  // namespace rqlite::snapshot
