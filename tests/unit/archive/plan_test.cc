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

}  // namespace
}  // namespace rqlite::archive
