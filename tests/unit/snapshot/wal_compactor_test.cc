#include "storage/snapshot/wal_compactor.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <chrono>
#include <memory>

#include "snapshot/snapshotter_fixture.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/files/wal_lock.h"

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;

// A table with one row, which each update writes to the WAL as one frame. The buffer holds 99
// frames, and compacts after 10 new ones.
class WalCompactorTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kFrameBytes = 4120;

  WalCompactorTest() {
    EXPECT_TRUE(machine_.open().ok());
    EXPECT_TRUE(machine_.apply_batch({kCreate, insert_row(0)}).ok());
    bytes_in_file_ = machine_.snapshotter().wal_bytes_now();
  }

  void update(int times) {
    for (int i = 0; i < times; i++) {
      machine_.clock().advance(20ms);
      ASSERT_EQ(machine_.apply({{{"UPDATE t SET v = v + 1 WHERE id = 1"}}}).text(), "");
    }
  }
  std::uint64_t added_frames() {
    return (machine_.snapshotter().wal_bytes_now() - bytes_in_file_) / kFrameBytes;
  }
  WalBufferState state() { return machine_.snapshotter().counters().wal_buffer; }
  std::unique_ptr<sqlite::Connection> open_reader() {
    return std::move(*sqlite::Connection::open_reader(machine_.paths().main(), false,
                                                      machine_.wal_vfs().name()));
  }
  static std::int64_t value_for(sqlite::Connection& reader) {
    std::int64_t value = -1;
    const auto take = [&value](const sqlite::Statement& row) { value = row.column(0).integer; };
    EXPECT_EQ(reader.for_each_row("SELECT v FROM t WHERE id = 1", take).text, "");
    return value;
  }

  SimFileSystem files_;
  MachineOnDisk machine_{files_,
                         {.snapshots = {.wal_buffer_bytes_max = 100 * kFrameBytes - 1,
                                        .compaction_bytes_min = 10 * kFrameBytes}}};
  std::uint64_t bytes_in_file_ = 0;
};

TEST_F(WalCompactorTest, RepeatedChangesOfAPageNeverReachTheDisk) {
  update(1);  // which reserves space
  const std::uint64_t operations = files_.operations();
  update(400);
  EXPECT_EQ(files_.operations(), operations);
  EXPECT_LE(added_frames(), 10U);
  EXPECT_EQ(state(), WalBufferState::kOn);
  EXPECT_EQ(value_for(*open_reader()), 401);
}

TEST_F(WalCompactorTest, SnapshotWritesEachPageOnceAndHasEverything) {
  update(25);
  ASSERT_TRUE(machine_.snapshot().ok());
  EXPECT_EQ(added_frames(), 1U);
  machine_.close();
  Random random(1);
  files_.crash(SimFileSystem::Crash::kPower, random);
  ASSERT_TRUE(machine_.open().ok());
  EXPECT_EQ(value_for(*open_reader()), 25);
}

TEST_F(WalCompactorTest, OpenConnectionFindsFramesThatHaveMoved) {
  const std::unique_ptr<sqlite::Connection> reader = open_reader();
  for (int i = 1; i <= 40; i++) {
    update(1);
    ASSERT_EQ(value_for(*reader), i);
  }
  EXPECT_GE(machine_.snapshotter().counters().compactions, 3U);
}

TEST_F(WalCompactorTest, OpenReadKeepsItsFramesAlsoWhenTheBufferOverflows) {
  update(5);
  const std::unique_ptr<sqlite::Connection> reader = open_reader();
  ASSERT_TRUE(reader->execute("BEGIN; SELECT 1 FROM sqlite_schema").ok());
  update(150);
  EXPECT_EQ(added_frames(), 155U);
  EXPECT_EQ(value_for(*reader), 5);
  ASSERT_TRUE(reader->roll_back().ok());
  update(1);
  EXPECT_EQ(added_frames(), 101U) << "the first 100 are in the file";
  EXPECT_EQ(value_for(*reader), 156);
}

TEST_F(WalCompactorTest, NoFrameMovesWhileAViewIsOpen) {
  update(5);
  std::unique_ptr<View> view = std::move(*machine_.machine().take_view());
  update(30);
  EXPECT_EQ(added_frames(), 35U);
  view.reset();
  update(1);
  EXPECT_EQ(added_frames(), 1U);
}

TEST_F(WalCompactorTest, ViewKeepsItsFramesWhileTheNextWalIsInMemory) {
  update(8);
  const std::unique_ptr<View> view = std::move(*machine_.machine().take_view());
  const auto frames = [&view] {
    Bytes bytes(view->size(sqlite::DatabaseFile::kWal), '?');
    EXPECT_TRUE(view->read(sqlite::DatabaseFile::kWal, 0, bytes.data(), bytes.size()));
    return bytes;
  };
  const Bytes before = frames();
  ASSERT_TRUE(machine_.snapshot().ok());
  update(3);
  ASSERT_EQ(state(), WalBufferState::kOn);
  ASSERT_LT(machine_.snapshotter().wal_bytes_now(), before.size());
  EXPECT_TRUE(frames() == before);
}

TEST_F(WalCompactorTest, PagesThatFillTheBufferGoToTheFileOnce) {
  for (int i = 0; i < 600; i++) {
    machine_.clock().advance(20ms);
    ASSERT_TRUE(machine_.apply(insert_row(i)).ok());
  }
  EXPECT_EQ(state(), WalBufferState::kOn);
  EXPECT_LT(added_frames(), 400U) << "the table has 300 pages, and 1,200 frames were written";
}

TEST_F(WalCompactorTest, HeavyLoadTurnsTheBufferOffWhileItLasts) {
  update(1);
  machine_.snapshotter().note_applied({.wal_bytes = 40 << 20});
  update(50);
  EXPECT_EQ(state(), WalBufferState::kHeavyLoad);
  EXPECT_EQ(added_frames(), 51U);
  machine_.clock().advance(1s);
  update(1);
  EXPECT_EQ(state(), WalBufferState::kOn);
}

TEST_F(WalCompactorTest, NearlyFullDiskTurnsTheBufferOffAndTakesTheWrite) {
  files_.set_capacity(files_.used_bytes() + 5 * kFrameBytes);
  update(2);
  EXPECT_EQ(state(), WalBufferState::kNoDiskSpace);
  files_.set_capacity(std::nullopt);
  machine_.clock().advance(1s);
  update(1);
  EXPECT_EQ(state(), WalBufferState::kOn);
  EXPECT_EQ(value_for(*open_reader()), 3);
}

TEST_F(WalCompactorTest, SnapshotSucceedsAfterAFlushThatMetAFullDisk) {
  update(5);
  files_.fail_after(0, ENOSPC);
  ASSERT_EQ(machine_.snapshot().text(), "write /data/db.sqlite-wal: no space left on device");
  EXPECT_EQ(value_for(*open_reader()), 5);
  EXPECT_EQ(machine_.snapshot().text(), "");
}

TEST_F(WalCompactorTest, FailedCompactionIsFinalAndKeepsReadersOut) {
  const std::unique_ptr<sqlite::Connection> reader = open_reader();
  update(9);
  files_.fail_read_after(0);  // of the checksum before the buffer
  EXPECT_EQ(machine_.apply({{{"UPDATE t SET v = 0"}}}).text(), "compact the WAL: disk I/O error");
  EXPECT_FALSE(sqlite::WalLock(*reader).take(0ms, [] {}));
}

}  // namespace
}  // namespace rqlite::snapshot
