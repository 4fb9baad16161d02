#include "services/archive/pruning.h"

#include "archive/archive_fixture.h"

namespace rqlite::archive {
namespace {

using namespace std::chrono_literals;

using PruningTest = ArchiveFixture;

TEST_F(PruningTest, DeletesOnlyWhatNoBackupNeeds) {
  const Object first = back_up("");
  const std::string old = archive("a");
  back_up("A");
  archive("b");
  const Goal kept = this_write();
  archive("c");
  const Object newest = back_up("C");
  storage_.add("p/history/d/" + first.name(), {});
  storage_.objects.erase(bucket_.backup_of(first));
  auto expected = storage_.objects;
  EXPECT_FALSE(prune(bucket_, "c", "p/20300101000000_db", newest.last).ok());
  EXPECT_EQ(storage_.objects, expected);
  expected.erase(bucket_.pointers({})->front().path);
  EXPECT_TRUE(prune(bucket_, "c", bucket_.backup_of(newest), newest.last).ok());
  expected.erase(old);
  expected.erase(bucket_.path_of(first));
  EXPECT_EQ(storage_.objects, expected);
  EXPECT_EQ(restored(kept), "Ab");
}

TEST_F(PruningTest, DeletesObjectsOfPredecessorsOnlyIfAskedAndUnneeded) {
  const Object first = back_up("");
  const std::string old = archive("a");
  back_up("A");
  archive("b");
  const Goal kept = this_time();
  start_cluster("d");
  history_.write("c");
  const Object newest = back_up("C");
  storage_.objects.erase(bucket_.backup_of(first));
  for (const bool is_asked : {false, true}) {
    EXPECT_TRUE(prune(bucket_, "d", bucket_.backup_of(newest), newest.last, is_asked).ok());
    EXPECT_EQ(storage_.objects.contains(old), !is_asked);
  }
  EXPECT_EQ(restored(kept), "Ab");
}

TEST_F(PruningTest, BackupThatStaysAloneIsRestoredWithoutWrites) {
  const Object first = back_up("old");
  const std::string old = archive("a");
  clock_.advance(1s);
  const Goal early = this_time();
  clock_.advance(1s);
  back_up("A");
  archive("b");
  const Goal kept = this_write();
  archive("c");
  const Object newest = back_up("C");
  EXPECT_TRUE(
      prune(bucket_, "c", bucket_.backup_of(newest), newest.last, false, {bucket_.backup_of(first)})
          .ok());
  EXPECT_FALSE(storage_.objects.contains(old));
  EXPECT_EQ(bucket_.pointers({})->size(), 2u);
  EXPECT_EQ(restored(early), "old");
  EXPECT_EQ(restored(kept), "Ab");
}

TEST_F(PruningTest, WritesAreReplayedAcrossABackupThatATierHasDeleted) {
  back_up("");
  archive("a");
  const Object between = back_up("A");
  archive("b");
  const Goal goal = this_write();
  archive("c");
  const Object newest = back_up("C");
  storage_.objects.erase(bucket_.backup_of(between));
  EXPECT_TRUE(prune(bucket_, "c", bucket_.backup_of(newest), newest.last).ok());
  EXPECT_EQ(restored(goal), "ab");
}

// A leader stores a base before its backup, and a deposed leader may prune meanwhile.
TEST_F(PruningTest, KeepsABaseWithoutBackupThatIsLaterByIndexOrByName) {
  const Object first = back_up("");
  archive("a");
  const Object uploading = back_up("A");
  archive("b");
  const Object last = back_up("B");
  storage_.objects.erase(bucket_.backup_of(uploading));
  EXPECT_TRUE(prune(bucket_, "c", bucket_.backup_of(last), first.last).ok());
  EXPECT_TRUE(prune(bucket_, "c", bucket_.backup_of(first), last.last).ok());
  EXPECT_TRUE(storage_.objects.contains(bucket_.path_of(uploading)));
  EXPECT_TRUE(prune(bucket_, "c", bucket_.backup_of(last), last.last).ok());
  EXPECT_FALSE(storage_.objects.contains(bucket_.path_of(uploading)));
}

}  // namespace
}  // namespace rqlite::archive
