// What a snapshot leaves to its helper, so that writes go on.
#include <gtest/gtest.h>

#include "snapshot/snapshotter_fixture.h"

namespace rqlite::snapshot {
namespace {

TestEntry insert_bytes(int bytes) {
  return {{{"INSERT INTO t(b) VALUES(randomblob(" + std::to_string(bytes) + "))"}}};
}

class SnapshotHelperTest : public SnapshotterTest {
 protected:
  static MachineOnDisk::Options options() {
    MachineOnDisk::Options options;
    options.snapshots.held_bytes_max = 50'000;
    options.snapshots.wal_bytes_kept = 50'000;
    options.snapshots.wal_bytes_freed_at_once = 100'000;
    options.helper_is_slow = true;
    return options;
  }
  void SetUp() override {
    ASSERT_TRUE(machine_.open().ok());
    apply(kCreate);
  }
  void apply(const TestEntry& entry) {
    ASSERT_TRUE(machine_.apply(entries_.emplace_back(entry)).ok());
  }
  const SnapshotCounters& counters() { return machine_.snapshotter().counters(); }

  // Lets the snapshot in progress end. Returns the frames that were copied while writes waited.
  std::uint64_t frames_moved_without_helper() {
    std::uint64_t frames = 0;
    while (!machine_.snapshotter().is_idle()) {
      machine_.run_helper();
      const std::uint64_t before = counters().moved_frames;
      EXPECT_TRUE(machine_.poll().ok());
      frames += counters().moved_frames - before;
    }
    return frames;
  }

  MachineOnDisk machine_{files_, options()};
  std::vector<TestEntry> entries_;
};

TEST_F(SnapshotHelperTest, TheHelperCopiesALargeChange) {
  apply(insert_bytes(2'000'000));
  ASSERT_TRUE(machine_.begin_snapshot().ok());
  apply(insert_row(1));
  EXPECT_LT(frames_moved_without_helper(), 10u);
  EXPECT_GT(counters().moved_frames, 480u);
  machine_.close();
  ASSERT_TRUE(machine_.open().ok());
  EXPECT_EQ(machine_.dump(), expected(entries_));
}

TEST_F(SnapshotHelperTest, TheFirstStepIsRepeatedWhileItGainsOnTheWrites) {
  apply(insert_bytes(13'000'000));
  ASSERT_TRUE(machine_.begin_snapshot().ok());
  // The helper runs one job after each entry, and a first step has two.
  for (int bytes = 5'000'000; bytes > 50'000; bytes = bytes * 2 / 5) {
    apply(insert_bytes(bytes));
    apply(insert_row(bytes));
    ASSERT_EQ(counters().taken, 0u) << bytes;
  }
  EXPECT_LT(frames_moved_without_helper(), 13u);
  EXPECT_EQ(counters().taken, 1u);
}

TEST_F(SnapshotHelperTest, ASnapshotEndsEvenIfWritesOutrunIt) {
  apply(insert_bytes(100'000));
  ASSERT_TRUE(machine_.begin_snapshot().ok());
  for (int i = 0; i < 12; i++) apply(insert_bytes(100'000));
  EXPECT_EQ(counters().taken, 1u);
}

TEST_F(SnapshotterTest, LargeStatementsEndTheRunsOnceTheWalIsTooLarge) {
  MachineOnDisk machine(files_,
                        {.snapshots = {.held_bytes_max = 0, .unpaced_wal_bytes_max = 100'000},
                         .helper_is_slow = true});
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  ASSERT_TRUE(machine.apply(insert_bytes(200'000)).ok());
  ASSERT_TRUE(machine.begin_snapshot().ok());
  for (int i = 0; i < 3; i++) ASSERT_TRUE(machine.apply(insert_bytes(200'000)).ok());
  EXPECT_EQ(machine.snapshotter().counters().taken, 1U);
}

TEST_F(SnapshotHelperTest, ALongSnapshotServesABackupThatAsksMeanwhile) {
  using namespace std::chrono_literals;
  apply(insert_bytes(2'000'000));
  ASSERT_TRUE(machine_.begin_snapshot().ok());
  std::optional<Result<std::unique_ptr<FrozenMain>>> frozen;
  machine_.snapshotter().freeze(10s, MainFileReader::kBackup,
                                [&](auto given) { frozen.emplace(std::move(given)); });
  apply(insert_row(1));
  machine_.clock().advance(1min);
  (void)frames_moved_without_helper();
  ASSERT_TRUE(frozen && frozen->ok());
  EXPECT_EQ((**frozen)->record().index.value(), machine_.index() + 1);
}

TEST_F(SnapshotHelperTest, ABackupWaitsForAnotherOneAfterALongSnapshot) {
  using namespace std::chrono_literals;
  apply(insert_bytes(2'000'000));
  std::vector<Result<std::unique_ptr<FrozenMain>>> frozen;
  for (int i = 0; i < 2; i++) {
    machine_.snapshotter().freeze(10s, MainFileReader::kBackup,
                                  [&](auto given) { frozen.push_back(std::move(given)); });
  }
  ASSERT_TRUE(machine_.poll().ok());
  machine_.clock().advance(1min);
  (void)frames_moved_without_helper();
  ASSERT_TRUE(machine_.poll().ok());
  ASSERT_EQ(frozen.size(), 1U);
  frozen.clear();
  ASSERT_TRUE(machine_.poll().ok());
  EXPECT_TRUE(frozen.size() == 1 && frozen.front().ok());
}

TEST_F(SnapshotHelperTest, ARollbackDoesNotFreeALargeWalAtOnce) {
  apply(insert_bytes(3'000'000));
  ASSERT_TRUE(machine_.snapshot().ok());
  apply(insert_row(1));
  execution::Writer& writer = machine_.writer();
  ASSERT_TRUE(writer.hold_commits().ok());
  ASSERT_TRUE(writer.put_back(*writer.mark()).ok());
  ASSERT_TRUE(writer.publish().ok());
  EXPECT_GT(wal_bytes(), 2'500'000u);
}

class LargeChangeTest : public SnapshotterTest {
 protected:
  static constexpr std::uint64_t kUnsyncedMax = 200'000;

  void SetUp() override {
    ASSERT_TRUE(machine_.open().ok());
    ASSERT_TRUE(machine_.apply(kCreate).ok());
  }
  static MachineOnDisk::Options options() {
    MachineOnDisk::Options options;
    options.snapshots.unsynced_wal_bytes_max = kUnsyncedMax;
    options.snapshots.unsynced_main_bytes_max = kUnsyncedMax;
    return options;
  }

  MachineOnDisk machine_{files_, options()};
};

TEST_F(LargeChangeTest, ItIsSyncedWhileItIsWrittenAndWhileItIsCopied) {
  ASSERT_TRUE(machine_.apply(insert_bytes(3'000'000)).ok());
  ASSERT_TRUE(machine_.snapshot().ok());
  EXPECT_GT(files_.most_bytes_in_a_sync(), kUnsyncedMax / 2);
  EXPECT_LE(files_.most_bytes_in_a_sync(), kUnsyncedMax + (128 << 10));  // one write
}

TEST_F(LargeChangeTest, NoSnapshotBuildsOnAWalWhoseSyncHasFailed) {
  files_.fail_sync_after(0);
  ASSERT_TRUE(machine_.apply(insert_bytes(3'000'000)).ok());
  EXPECT_EQ(machine_.snapshot().code(), Code::kFailed);
  EXPECT_EQ(machine_.snapshotter().counters().checkpoints, 0u);
}

}  // namespace
}  // namespace rqlite::snapshot
