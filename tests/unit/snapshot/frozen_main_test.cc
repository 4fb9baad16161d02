#include "storage/snapshot/frozen_main.h"

#include <gtest/gtest.h>

#include "snapshot/snapshotter_fixture.h"

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;
using replica::replacement_by;

class FrozenMainTest : public SnapshotterTest {};

TEST_F(FrozenMainTest, AFrozenMainFileStaysAsItIsWhileWritesGoOn) {
  MachineOnDisk machine(files_, in_two_steps());
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  ASSERT_TRUE(machine.apply(insert_row(1)).ok());
  std::unique_ptr<snapshot::FrozenMain> frozen = machine.freeze();
  ASSERT_NE(frozen, nullptr);
  EXPECT_EQ(frozen->record().index.value(), machine.index() + 1);
  const auto content = [&] {
    Bytes bytes(*frozen->size(), '\0');
    EXPECT_EQ(*frozen->read(0, bytes.data(), bytes.size()), bytes.size());
    return bytes;
  };
  const Bytes before = content();
  for (int i = 0; i < 300; i++) ASSERT_TRUE(machine.apply(insert_row(i)).ok());
  EXPECT_EQ(machine.snapshot().code(), Code::kUnavailable);
  EXPECT_EQ(content(), before);
  EXPECT_EQ(machine.freeze(), nullptr);  // one at a time
  frozen.reset();
  ASSERT_TRUE(machine.snapshot().ok());
  EXPECT_EQ(machine.snapshot_index(), 302u);
}

// A slow reader gets a copy.
class SlowReaderTest : public SnapshotterTest {
 protected:
  void begin(snapshot::MainFileReader reader) {
    ASSERT_TRUE(machine_.open().ok());
    ASSERT_TRUE(machine_.apply(kCreate).ok());
    frozen_ = machine_.freeze(reader);
    ASSERT_NE(frozen_, nullptr);
    before_ = *content();
    for (int i = 0; i < 300; i++) ASSERT_TRUE(machine_.apply(insert_row(i)).ok());
    EXPECT_EQ(machine_.snapshot().code(), Code::kUnavailable);
    machine_.clock().advance(5s);
  }
  Result<Bytes> content() {
    const Result<std::uint64_t> size = frozen_->size();
    if (!size.ok()) return size.error();
    Bytes bytes(*size, '\0');
    const Result<std::size_t> got = frozen_->read(0, bytes.data(), bytes.size());
    if (!got.ok()) return got.error();
    return bytes;
  }

  MachineOnDisk machine_{files_, in_two_steps()};
  std::unique_ptr<snapshot::FrozenMain> frozen_;
  Bytes before_;
};

TEST_F(SlowReaderTest, DoesNotHoldSnapshotsUpForLong) {
  ASSERT_NO_FATAL_FAILURE(begin(snapshot::MainFileReader::kBackup));
  const std::unique_ptr<snapshot::FrozenMain> next = machine_.freeze();
  ASSERT_NE(next, nullptr);
  EXPECT_EQ(next->record().index.value(), machine_.index() + 1);
  EXPECT_EQ(*content(), before_);
  EXPECT_EQ(machine_.snapshotter().counters().copies, 1u);
}

TEST_F(SlowReaderTest, ReleasesFileForNextReaderWithoutWrites) {
  ASSERT_TRUE(machine_.open().ok());
  ASSERT_TRUE(machine_.apply(kCreate).ok());
  frozen_ = machine_.freeze();
  ASSERT_NE(frozen_, nullptr);
  machine_.clock().advance(5s);
  EXPECT_NE(machine_.freeze(), nullptr);
}

TEST_F(SlowReaderTest, KeepsItsContentWhenAnotherDatabaseReplacesTheFile) {
  ASSERT_NO_FATAL_FAILURE(begin(snapshot::MainFileReader::kBackup));
  ASSERT_TRUE(machine_.apply(replacement_by("CREATE TABLE t(id INTEGER PRIMARY KEY, v, b)")).ok());
  EXPECT_EQ(*content(), before_);
  EXPECT_NE(machine_.freeze(), nullptr);
  EXPECT_EQ(*content(), before_);
  EXPECT_EQ(machine_.snapshotter().counters().copies, 0u);
}

TEST_F(SlowReaderTest, BackupWithoutSpaceForCopyEndsForWaitingMember) {
  files_.set_capacity(files_.used_bytes() + (64 << 20));
  ASSERT_NO_FATAL_FAILURE(begin(snapshot::MainFileReader::kBackup));
  EXPECT_EQ(machine_.freeze(snapshot::MainFileReader::kBackup), nullptr);
  EXPECT_EQ(*content(), before_);
  EXPECT_NE(machine_.freeze(snapshot::MainFileReader::kMember), nullptr);
  EXPECT_EQ(content().status().code(), Code::kDiskFull);
}

TEST_F(SlowReaderTest, BackupWithoutCopyContinues) {
  files_.set_capacity(files_.used_bytes() + (64 << 20));
  ASSERT_NO_FATAL_FAILURE(begin(snapshot::MainFileReader::kBackup));
  EXPECT_EQ(machine_.freeze(snapshot::MainFileReader::kBackup), nullptr);
  machine_.clock().advance(1min);
  ASSERT_TRUE(machine_.poll().ok());
  EXPECT_EQ(*content(), before_);
}

TEST_F(SlowReaderTest, TransferToMemberWithoutSpaceForCopyContinues) {
  files_.set_capacity(files_.used_bytes() + (64 << 20));
  ASSERT_NO_FATAL_FAILURE(begin(snapshot::MainFileReader::kMember));
  EXPECT_EQ(machine_.freeze(snapshot::MainFileReader::kMember), nullptr);
  EXPECT_EQ(*content(), before_);
}

TEST_F(SlowReaderTest, CopyForBackupIsDroppedOnNearlyFullDisk) {
  ASSERT_NO_FATAL_FAILURE(begin(snapshot::MainFileReader::kBackup));
  ASSERT_NE(machine_.freeze(), nullptr);
  files_.set_capacity(files_.used_bytes() + (64 << 20));
  machine_.clock().advance(1min);
  ASSERT_TRUE(machine_.poll().ok());
  EXPECT_EQ(content().status().code(), Code::kDiskFull);
}

TEST_F(FrozenMainTest, AFrozenMainFileMayOutliveTheMachine) {
  MachineOnDisk machine(files_, {});
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  const std::unique_ptr<snapshot::FrozenMain> frozen = machine.freeze();
  ASSERT_NE(frozen, nullptr);
  machine.close();
  EXPECT_GT(*frozen->size(), 0u);
}

}  // namespace
}  // namespace rqlite::snapshot
