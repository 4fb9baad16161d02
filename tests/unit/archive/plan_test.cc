#include "services/archive/plan.h"

#include "archive/archive_fixture.h"

namespace rqlite::archive {
namespace {

using PlanTest = ArchiveFixture;

TEST_F(PlanTest, BackupWithoutArchiveIsRestoredAlone) {
  storage_.add("p/20000101000000_db", {1, "c"}, "old");
  storage_.add("p/history/notes/base-camp", {});
  const Goal before = this_time();
  EXPECT_EQ(restored(), "old");
  history_.write("a");
  back_up("A");
  archive("b");
  EXPECT_EQ(restored(before), "old");
  config_.history = backup::RestoreConfig::History::kOff;
  EXPECT_EQ(restored(), "A");
}

TEST_F(PlanTest, NamesMissingBaseWithOrWithoutMetadata) {
  const Object base = back_up("A");
  archive("b");
  storage_.objects.erase(bucket_.path_of(base));
  EXPECT_THAT(restored(), HasSubstr("describes the backup " + bucket_.backup_of(base)));
  storage_.versions.clear();
  EXPECT_THAT(restored(), HasSubstr("describes the backup " + bucket_.backup_of(base)));
}

TEST_F(PlanTest, MissingBaseDoesNotHideAGapFromATime) {
  const Object base = back_up("A");
  history_.write("b");
  const Goal time = this_time();
  history_.erase();
  upload();
  storage_.objects.erase(bucket_.path_of(base));
  EXPECT_THAT(restored(time), HasSubstr("describes the backup " + bucket_.backup_of(base)));
  EXPECT_EQ(restored(), "A");
}

TEST_F(PlanTest, BackupFromAPauseOfTheArchiveIsRestoredAlone) {
  back_up("");
  archive("a");
  clock_.advance(1s);
  storage_.add(backup::with_stamp(bucket_.name(), clock_.wall_now()), {history_.last(), "c"}, "A");
  const Goal time = this_time();
  history_.write("b");
  history_.erase();
  upload();
  back_up("AB");
  EXPECT_EQ(restored(time), "A");
}

TEST_F(PlanTest, FailedUploadOfBackupLosesNothing) {
  back_up("");
  history_.write("a");
  history_.skip();
  storage_.objects.erase(bucket_.backup_of(back_up("A")));
  EXPECT_EQ(restored(), "a");
}

TEST_F(PlanTest, TimeSelectsTheClusterAndNeverFallsBackToAnEarlierOne) {
  back_up("A");
  archive("b");
  const Goal first = this_time();
  database_.now.cluster = "d";
  elect();
  clock_.advance(1s);
  const std::string name = bucket_.backup_of(back_up("X"));
  archive("y");
  EXPECT_EQ(restored(first), "Ab");
  EXPECT_THAT(restored({.unix_milliseconds = *first.unix_milliseconds + 1}),
              HasSubstr("follows without continuing it"));
  EXPECT_EQ(restored(), "Xy");
  storage_.objects.erase(name);
  EXPECT_THAT(restored(), HasSubstr(name + " is missing"));
}

TEST_F(PlanTest, BackupOfAnotherClusterEndsTheTimesOfThisOne) {
  back_up("A");
  archive("b");
  clock_.advance(1s);
  const Goal later = this_time();
  EXPECT_EQ(restored(later), "Ab");
  clock_.advance(2s);
  storage_.add(backup::with_stamp(bucket_.name(), clock_.wall_now()), {9, "d"}, "X");
  EXPECT_THAT(restored(later), HasSubstr("follows without continuing it"));
  EXPECT_NE(plan_restore(bucket_, config_, later, database_.now.cluster)->succeeded_by, "");
  storage_.versions.clear();
  EXPECT_THAT(restored(later), HasSubstr("follows without continuing it"));
  EXPECT_NE(plan_restore(bucket_, config_, later, database_.now.cluster)->succeeded_by, "");
}

TEST_F(PlanTest, IgnoresClusterWithAnotherNameInTheSameFolder) {
  back_up("A");
  archive("b");
  const Result<Bucket::Inventory> found = Bucket(storage_, "p/other").inventory("");
  EXPECT_TRUE(found->bases.empty() && found->orphans.empty() && found->clusters.empty());
}

TEST_F(PlanTest, RefusesUnknownName) {
  back_up("A");
  storage_.add("p/history/c/log-9.later", {});
  EXPECT_THAT(restored(), HasSubstr("log-9.later has an unknown kind of name"));
}

TEST_F(PlanTest, ListsNoFolderOfEarlierClustersUnlessPointersAreMissing) {
  for (int i = 0; i < 20; i++) {
    start_cluster(std::to_string(i));
    back_up(std::to_string(i));
    archive("a");
  }
  storage_.listed_folders = 0;
  EXPECT_EQ(restored(), "19a");
  EXPECT_EQ(storage_.listed_folders, 5);
  storage_.objects.erase(bucket_.pointers({})->back().path);
  EXPECT_EQ(restored(), "19a");
}

TEST_F(PlanTest, ClusterThatDiesDuringItsFirstBackupLeavesTheOneBefore) {
  back_up("A");
  archive("b");
  start_cluster("d");
  for (const char* name : {"p/20900101000000_db", "p/20900102000000_db"}) {
    EXPECT_TRUE(leader_->add_base({history_.last(), history_.now()}, name, "").ok());
    archive("x");
  }
  EXPECT_EQ(restored(), "Ab");
}

TEST_F(PlanTest, BaseOfAClusterThatLostTheRaceForANameCountsOnlyWithWrites) {
  Object loser = back_up("A");
  archive("b");
  loser.cluster = "d";
  loser.last += 100;
  ASSERT_TRUE(bucket_.put_pointer(loser).ok());
  ASSERT_TRUE(bucket_.put(loser, "its base").ok());
  EXPECT_EQ(restored(), "Ab");
  EXPECT_TRUE(bucket_.inventory("d")->bases.empty());
  Object writes{
      .cluster = "d", .after = loser.last, .last = loser.last + 1, .unix_milliseconds = 1};
  ASSERT_TRUE(bucket_.put(writes, "its writes").ok());
  EXPECT_THAT(restored(), HasSubstr("cannot be restored")) << "its backup was overwritten";
}

TEST_F(PlanTest, AnyBackupOrWriteMeansThatTheBucketIsNotEmpty) {
  storage_.add("p/another", {});
  EXPECT_TRUE(*bucket_.is_empty());
  const Object base = back_up("A");
  for (const std::string& name : {archive("b"), bucket_.backup_of(base), bucket_.name()}) {
    storage_.objects = {{name, ""}};
    EXPECT_FALSE(*bucket_.is_empty()) << name;
  }
  storage_.objects = {{bucket_.path_of(base), ""}};
  EXPECT_TRUE(*bucket_.is_empty());
  storage_.list_failure = backup::listing_denied(invalid("403"));
  EXPECT_FALSE(bucket_.is_empty().ok());
}

TEST_F(PlanTest, FileWithoutTimestampAlsoGetsTheArchivedWrites) {
  config_.timestamp = false;
  back_up("A");
  archive("b");
  EXPECT_EQ(restored(), "Ab");
}

}  // namespace
}  // namespace rqlite::archive
