#include <gtest/gtest.h>

#include "fakes/machine_fixture.h"
#include "fakes/seeds.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::snapshot {
namespace {

using replica::MachineOnDisk;
using replica::TestEntry;

TestEntry insert_row(int i) {
  return {{{"INSERT INTO t(v, b) VALUES(" + std::to_string(i) + ", hex(randomblob(700)))"}}};
}

// The entries in the sender's snapshot, and those that both apply after it.
std::vector<TestEntry> before() {
  std::vector<TestEntry> entries = {{{{"CREATE TABLE t(id INTEGER PRIMARY KEY, v, b)"}}}};
  for (int i = 0; i < 20; i++) entries.push_back(insert_row(i));
  entries.push_back(
      {{{"INSERT INTO t(v) VALUES(100)"}, false, "a key"}, {{"INSERT INTO nowhere VALUES(1)"}}});
  entries.push_back(forwarded(insert_row(300), {1, 100, 1, 1}));
  entries.push_back(forwarded(insert_row(301), {1, 100, 2, 1}));
  entries.push_back({{{"PRAGMA foreign_keys=1"}}});
  entries.push_back({{{"DELETE FROM t WHERE v < 5"}}});
  return entries;
}
std::vector<TestEntry> after() {
  return {{{{"INSERT INTO t(v, b) VALUES(changes(), last_insert_rowid())"}}},
          {{{"INSERT INTO t(v) VALUES(100)"}, false, "a key"}},
          forwarded(insert_row(300), {1, 100, 1, 1}),
          forwarded(insert_row(302), {1, 100, 3, 2}),
          {{{"CREATE TABLE c(t REFERENCES t)", "INSERT INTO c VALUES(4711)"}}},
          insert_row(200)};
}

std::string content_of(MachineOnDisk& machine) { return machine.dump() + machine.kept(); }

Status apply_all(MachineOnDisk& machine, const std::vector<TestEntry>& entries) {
  for (const TestEntry& entry : entries) RETURN_IF_ERROR(machine.apply(entry));
  return {};
}

class ReceivedSnapshotTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(sender_.open().ok());
    ASSERT_TRUE(apply_all(sender_, before()).ok());
    ASSERT_TRUE(sender_.snapshot().ok());
    sent_ = sender_.send();
    at_snapshot_ = content_of(sender_);
    ASSERT_TRUE(apply_all(sender_, after()).ok());
    wanted_ = content_of(sender_);
  }

  // The receiver's own entries: a part of the sender's, and some of its own.
  static Status begin(MachineOnDisk& receiver) {
    RETURN_IF_ERROR(receiver.open());
    for (int i = 0; i < 7; i++) RETURN_IF_ERROR(receiver.apply(before()[i]));
    RETURN_IF_ERROR(receiver.snapshot());
    return receiver.apply({{{"INSERT INTO t(v) VALUES(1)"}, false, "its own key"}});
  }

  SimFileSystem sender_files_;
  MachineOnDisk sender_{sender_files_, {}};
  MachineOnDisk::Sent sent_;
  std::string at_snapshot_;
  std::string wanted_;
};

TEST_F(ReceivedSnapshotTest, ReceiverContinuesLikeSender) {
  SimFileSystem files;
  MachineOnDisk receiver(files, {});
  ASSERT_TRUE(begin(receiver).ok());
  ASSERT_TRUE(receiver.install(sent_).ok());
  EXPECT_EQ(receiver.index(), before().size());
  EXPECT_EQ(receiver.snapshot_index(), before().size());
  EXPECT_EQ(content_of(receiver), at_snapshot_);
  ASSERT_TRUE(apply_all(receiver, after()).ok());
  EXPECT_EQ(content_of(receiver), wanted_);
  ASSERT_TRUE(receiver.snapshot().ok());
  receiver.close();
  ASSERT_TRUE(receiver.open().ok());
  EXPECT_EQ(content_of(receiver), wanted_);
}

TEST_F(ReceivedSnapshotTest, SnapshotReplacesEntriesWithoutDiskSpace) {
  SimFileSystem files;
  MachineOnDisk receiver(files, {});
  ASSERT_TRUE(begin(receiver).ok());
  files.set_capacity(0);
  Status status;
  // The WAL has some space left.
  for (int i = 0; i < 1000 && status.ok(); i++) status = receiver.apply(insert_row(7));
  ASSERT_EQ(status.code(), Code::kDiskFull);
  files.set_capacity(std::nullopt);
  ASSERT_TRUE(receiver.install(sent_).ok());
  ASSERT_TRUE(apply_all(receiver, after()).ok());
  EXPECT_EQ(content_of(receiver), wanted_);
}

TEST_F(ReceivedSnapshotTest, OwnSnapshotInProgressIsCancelled) {
  SimFileSystem files;
  MachineOnDisk::Options options;
  options.snapshots.held_bytes_max = 0;
  options.helper_is_slow = true;
  MachineOnDisk receiver(files, options);
  ASSERT_TRUE(begin(receiver).ok());
  ASSERT_TRUE(receiver.begin_snapshot().ok());
  receiver.run_helper();
  ASSERT_TRUE(receiver.install(sent_).ok());
  ASSERT_TRUE(apply_all(receiver, after()).ok());
  EXPECT_EQ(content_of(receiver), wanted_);
}

// After a crash at any step, the node has its own snapshot or the received one, and reaches the
// same final state.
TEST_F(ReceivedSnapshotTest, CrashAtEveryStepLeavesOwnOrReceivedSnapshot) {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  std::string own;
  {
    SimFileSystem files;
    MachineOnDisk receiver(files, {});
    ASSERT_TRUE(begin(receiver).ok());
    first = files.operations();
    ASSERT_TRUE(receiver.install(sent_).ok());
    last = files.operations();
  }
  {
    SimFileSystem files;
    MachineOnDisk receiver(files, {});
    ASSERT_TRUE(begin(receiver).ok());
    receiver.close();
    ASSERT_TRUE(receiver.open().ok());
    own = content_of(receiver);
  }
  std::uint64_t installed = 0;
  const std::vector<std::uint64_t> all = seeds(4);
  for (std::uint64_t step = first; step <= last; step++) {
    for (const std::uint64_t seed : all) {
      SCOPED_TRACE("crash after " + std::to_string(step) + " operations, seed " +
                   std::to_string(seed));
      SimFileSystem files;
      {
        MachineOnDisk receiver(files, {});
        files.freeze_after(step);
        ASSERT_TRUE(begin(receiver).ok());
        (void)receiver.install(sent_);
      }
      Random random(seed * 100'000 + step);
      files.crash(SimFileSystem::any_crash(random), random);
      MachineOnDisk receiver(files, {});
      const Status opened = receiver.open();
      ASSERT_TRUE(opened.ok()) << opened.text();
      if (receiver.index() == before().size()) {
        installed++;
        ASSERT_EQ(content_of(receiver), at_snapshot_);
      } else {
        ASSERT_EQ(content_of(receiver), own);
        ASSERT_TRUE(receiver.install(sent_).ok());
      }
      ASSERT_TRUE(apply_all(receiver, after()).ok());
      ASSERT_EQ(content_of(receiver), wanted_);
    }
  }
  EXPECT_GT(installed, 0u);
}

}  // namespace
}  // namespace rqlite::snapshot
