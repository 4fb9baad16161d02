#include <gtest/gtest.h>

#include "common/base/slot_file.h"
#include "fakes/sim_file_system.h"
#include "storage/replica/members/identity.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::replica {
namespace {

const snapshot::DatabaseFiles kPaths("/data");

void put(SimFileSystem& files, const std::string& path) {
  EXPECT_TRUE(files.make_directories(parent_directory(path)).ok());
  EXPECT_TRUE(files.replace_file(path, path).ok());
}

// Creates the data of a member of that cluster, which has received data unless `index` is 0.
void fill(SimFileSystem& files, const std::string& cluster_id = "ours", std::uint64_t index = 1) {
  EXPECT_TRUE(files.make_directories(kPaths.raft()).ok());
  EXPECT_TRUE(read_or_make_raft_id(files, kPaths).ok());
  snapshot::SnapshotRecord record;
  record.index = raft::Index(index);
  record.state.cluster_id = cluster_id;
  EXPECT_TRUE(SlotFile::open(files, kPaths.snapshot(), encode_snapshot_record(record)).ok());
  put(files, kPaths.main());
  put(files, kPaths.wal());
  put(files, kPaths.log() + "/1.seg");
  put(files, kPaths.set_aside(7));
}

// Checks that the directory is like an empty one, and that its data is in the backup.
void check_is_fresh(SimFileSystem& files) {
  for (const std::string& gone :
       {kPaths.main(), kPaths.wal(), kPaths.set_aside(7), kPaths.fresh_start()}) {
    EXPECT_FALSE(*files.exists(gone)) << gone;
  }
  EXPECT_EQ(*files.kind(kPaths.raft()), FileSystem::Kind::kNothing);
  EXPECT_TRUE(*has_put_away(files, kPaths));
  const snapshot::DatabaseFiles away(kPaths.put_away());
  EXPECT_EQ(*files.read_file(away.main()), kPaths.main());
  // A snapshot may have been in progress.
  EXPECT_EQ(*files.read_file(away.wal()), kPaths.wal());
  EXPECT_EQ(*files.read_file(away.set_aside(7)), kPaths.set_aside(7));
  EXPECT_EQ(*files.read_file(away.log() + "/1.seg"), kPaths.log() + "/1.seg");
}

TEST(FreshStartTest, NothingIsPutAwayWithoutDecision) {
  SimFileSystem files;
  fill(files);
  EXPECT_FALSE(*make_fresh_start(files, kPaths));
  EXPECT_FALSE(*has_put_away(files, kPaths));
  EXPECT_EQ(*files.read_file(kPaths.main()), kPaths.main());
}

TEST(FreshStartTest, OldDataIsPutAwayAndRaftIdChanges) {
  SimFileSystem files;
  fill(files);
  const raft::RaftId before = *read_or_make_raft_id(files, kPaths);
  ASSERT_TRUE(decide_fresh_start(files, kPaths, "ours").ok());
  EXPECT_TRUE(*make_fresh_start(files, kPaths));
  check_is_fresh(files);
  ASSERT_TRUE(files.make_directories(kPaths.raft()).ok());
  EXPECT_NE(*read_or_make_raft_id(files, kPaths), before);
  // Once.
  EXPECT_FALSE(*make_fresh_start(files, kPaths));
}

TEST(FreshStartTest, OldDataIsDeletedAfterJoin) {
  SimFileSystem files;
  fill(files);
  ASSERT_TRUE(decide_fresh_start(files, kPaths, "ours").ok());
  ASSERT_TRUE(make_fresh_start(files, kPaths).ok());
  EXPECT_EQ(*forget_put_away(files, kPaths, "ours"), "");
  EXPECT_FALSE(*has_put_away(files, kPaths));
  EXPECT_EQ(*forget_put_away(files, kPaths, "ours"), "");
}

// The other cluster may have lost its data since.
TEST(FreshStartTest, DataOfOtherClusterIsKept) {
  SimFileSystem files;
  fill(files, "first");
  ASSERT_TRUE(decide_fresh_start(files, kPaths, "first").ok());
  ASSERT_TRUE(make_fresh_start(files, kPaths).ok());
  EXPECT_EQ(*forget_put_away(files, kPaths, "second"), "/data/removed-1");
  EXPECT_FALSE(*has_put_away(files, kPaths));
  // An immediate removal from the second cluster does not delete it either.
  fill(files, "second");
  ASSERT_TRUE(decide_fresh_start(files, kPaths, "second").ok());
  ASSERT_TRUE(make_fresh_start(files, kPaths).ok());
  fill(files, "third");
  ASSERT_TRUE(decide_fresh_start(files, kPaths, "third").ok());
  ASSERT_TRUE(make_fresh_start(files, kPaths).ok());
  check_is_fresh(files);
  for (const char* kept : {"/data/removed-1", "/data/removed-2"}) {
    EXPECT_EQ(*files.read_file(snapshot::DatabaseFiles(kept).main()), kPaths.main());
  }
}

TEST(FreshStartTest, DataWithoutClusterIsDeleted) {
  SimFileSystem files;
  fill(files, "", 0);
  ASSERT_TRUE(decide_fresh_start(files, kPaths, "").ok());
  ASSERT_TRUE(make_fresh_start(files, kPaths).ok());
  EXPECT_EQ(*forget_put_away(files, kPaths, "ours"), "");
  EXPECT_FALSE(*has_put_away(files, kPaths));
}

TEST(FreshStartTest, InterruptedDeletionIsContinued) {
  bool done = false;
  for (std::uint64_t at = 0; !done; at++) {
    SimFileSystem files;
    fill(files);
    ASSERT_TRUE(decide_fresh_start(files, kPaths, "ours").ok());
    ASSERT_TRUE(make_fresh_start(files, kPaths).ok());
    files.freeze_after(at);
    done = forget_put_away(files, kPaths, "ours").ok();
    Random random(at + 1);
    files.crash(SimFileSystem::Crash::kProcess, random);
    // A directory's files may be deleted in any order.
    if (!*files.exists(snapshot::DatabaseFiles(kPaths.put_away()).main())) {
      ASSERT_TRUE(files.remove_all(snapshot::DatabaseFiles(kPaths.put_away()).raft()).ok());
    }
    EXPECT_EQ(*forget_put_away(files, kPaths, "ours"), "") << at;
    EXPECT_FALSE(*has_put_away(files, kPaths)) << at;
  }
}

TEST(FreshStartTest, SecondRemovalPutsDataAwayAgain) {
  SimFileSystem files;
  for (int i = 0; i < 2; i++) {
    fill(files);
    ASSERT_TRUE(decide_fresh_start(files, kPaths, "ours").ok());
    ASSERT_TRUE(make_fresh_start(files, kPaths).ok());
    check_is_fresh(files);
  }
}

TEST(FreshStartTest, OldDataIsKeptUntilNewDataExists) {
  SimFileSystem files;
  fill(files);
  ASSERT_TRUE(decide_fresh_start(files, kPaths, "ours").ok());
  ASSERT_TRUE(make_fresh_start(files, kPaths).ok());
  ASSERT_TRUE(files.make_directories(kPaths.raft()).ok());
  const raft::RaftId before = *read_or_make_raft_id(files, kPaths);
  ASSERT_TRUE(files.replace_file(kPaths.main(), "half of a snapshot").ok());
  ASSERT_TRUE(decide_fresh_start(files, kPaths, "").ok());
  EXPECT_TRUE(*make_fresh_start(files, kPaths));
  check_is_fresh(files);
  ASSERT_TRUE(files.make_directories(kPaths.raft()).ok());
  EXPECT_NE(*read_or_make_raft_id(files, kPaths), before);
}

// The process may die at any step: the next start continues.
TEST(FreshStartTest, CrashAtEveryStepLeavesOldOrFreshDirectory) {
  std::uint64_t steps = 0;
  {
    SimFileSystem files;
    fill(files);
    const std::uint64_t before = files.operations();
    ASSERT_TRUE(decide_fresh_start(files, kPaths, "ours").ok());
    ASSERT_TRUE(make_fresh_start(files, kPaths).ok());
    steps = files.operations() - before;
  }
  int undecided = 0;
  for (std::uint64_t at = 0; at < steps; at++) {
    SCOPED_TRACE("operation " + std::to_string(at));
    SimFileSystem files;
    fill(files);
    files.freeze_after(at);
    const bool decided = decide_fresh_start(files, kPaths, "ours").ok();
    if (decided) {
      EXPECT_FALSE(make_fresh_start(files, kPaths).ok());
    }
    Random random(at + 1);
    files.crash(SimFileSystem::Crash::kProcess, random);
    const Result<bool> made = make_fresh_start(files, kPaths);
    ASSERT_TRUE(made.ok()) << made.error().text();
    if (*made || *has_put_away(files, kPaths)) {
      check_is_fresh(files);
    } else {
      EXPECT_FALSE(decided);
      EXPECT_EQ(*files.read_file(kPaths.main()), kPaths.main());
      undecided++;
    }
  }
  EXPECT_GT(undecided, 0);
}

}  // namespace
}  // namespace rqlite::replica
