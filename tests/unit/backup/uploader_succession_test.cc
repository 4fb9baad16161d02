// What the uploader stores when the last backup is that of another cluster, node or copy.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "backup/uploader_fixture.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

TEST_F(UploaderTest, NeverReplacesTheBackupOfAnotherCluster) {
  storage_.add("db", {5, "another"});
  uploader_->check();
  EXPECT_EQ(storage_.objects["db"], "earlier");
  EXPECT_TRUE(uploader_->report().is_failing);
  EXPECT_EQ(uploader_->report().failed_uploads, 1u);
  EXPECT_THAT(log_.lines().back(),
              AllOf(StartsWith("failed to upload to dir:/srv, file:db: the last backup there is of "
                               "another cluster, another"),
                    HasSubstr(R"("replaces": "another")")));

  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1min, .replaces = "another"});
  uploader_->check();
  EXPECT_EQ(uploader_->report().uploads, 1u);
}

TEST_F(UploaderTest, StoresBesideTheBackupOfRqliteUntilItMayReplaceIt) {
  storage_.add("db", {900, ""});
  next();
  next();
  uploader_->check();
  EXPECT_EQ(storage_.objects["db"], "earlier");
  EXPECT_EQ(storage_.versions["cluster-c_db"], database_.now);
  EXPECT_EQ(uploader_->report().copies, 2u) << "one for each change";
  EXPECT_TRUE(uploader_->report().is_failing);
  EXPECT_THAT(log_.lines().back(), HasSubstr("is in the side backup cluster-c_db"));

  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1min, .replaces = "900"});
  uploader_->check();
  EXPECT_THAT(storage_.names(), ElementsAre("db"));
}

TEST_F(UploaderTest, NoSideBackupOfAnotherDatabaseOfOldDataOrInPlainText) {
  for (const Version& last : {Version{3, "another", {}, "shop"}, Version{900, "c"},
                              Version{3, "another", {"recipients", "sum"}}}) {
    storage_.add("db", last);
    next();
    EXPECT_THAT(storage_.names(), ElementsAre("db"));
  }
}

TEST_F(UploaderTest, ReplacedClusterStoresASideBackupOnlyOfNewWrites) {
  uploader_->check();
  storage_.add("db", {3, "successor"});
  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1min});
  uploader_->check();
  EXPECT_THAT(storage_.names(), ElementsAre("db"));
  next();
  EXPECT_THAT(storage_.names(), ElementsAre("cluster-c_db", "db"));
}

TEST_F(UploaderTest, LateBackupOfTheOriginIsCopiedAsideBeforeItIsReplaced) {
  database_.restored = Origin{{4, "before"}};
  storage_.add("db", {9, "before"}, "late");
  storage_.failure = {Code::kUnavailable, "down"};
  next();
  EXPECT_EQ(storage_.objects["db"], "late");
  storage_.failure = {};
  next();
  EXPECT_EQ(storage_.objects["superseded-before_db"], "late");
  EXPECT_EQ(storage_.objects["db"], "content");
}

TEST_F(UploaderTest, ReplacesTheBackupFromWhichItsClusterWasRestored) {
  origins_ = {{4, "another"}};
  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1min});
  storage_.add("db", {4, "another"});
  uploader_->check();
  EXPECT_EQ(uploader_->report().uploads, 1u);
}

TEST_F(UploaderTest, AnotherNodeMayStoreANewerBackupDuringTheCopy) {
  database_.on_copy = [this] { storage_.add("db", {99, "c"}); };
  uploader_->check();
  EXPECT_EQ(storage_.objects["db"], "earlier");
  EXPECT_THAT(log_.lines().back(), HasSubstr("newer than the data of this node"));
}

TEST_F(UploaderTest, BackupThatCameDuringTheCopyStaysWhateverItsIndex) {
  database_.on_copy = [this] { storage_.add("db", {1, "c"}); };
  uploader_->check();
  EXPECT_EQ(storage_.objects["db"], "earlier");
  database_.on_copy = [] {};
  uploader_->check();
  EXPECT_EQ(storage_.objects["db"], "content");
}

// As after a pause of the leader: its copy is old by then, though its database is not.
TEST_F(UploaderTest, CopyIsNotNewerBecauseItsNodeHasCaughtUp) {
  database_.on_copy = [this] {
    storage_.add("db", {99, "c"});
    database_.now.index = 100;
  };
  uploader_->check();
  EXPECT_EQ(storage_.objects["db"], "earlier");
  uploader_->check();
  EXPECT_EQ(storage_.objects["db"], "content");
}

TEST_F(UploaderTest, OldDataNeverReplacesABackupWhoseIndexItReaches) {
  storage_.add("db", {20, "c"});
  database_.term_began = 5;
  database_.now.index = 30;
  uploader_->check();
  EXPECT_THAT(log_.lines().back(), HasSubstr("has writes that this node lacks"));

  database_.term_began = 40;  // a restart
  database_.now.index = 41;
  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1min, .compress = false});
  next();
  EXPECT_EQ(storage_.objects["db"], "earlier");

  use({.place = DirectoryConfig{"/srv", "db"}, .compress = false, .replaces = "20"});
  next();
  next();
  EXPECT_EQ(storage_.versions["db"], database_.now);
}

TEST_F(UploaderTest, OwnEarlierBackupIsNoForkAfterTheNewestIsDeleted) {
  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1min, .timestamp = true});
  database_.term_began = 2;
  next();
  next();
  storage_.objects.erase(storage_.names().back());
  next();
  EXPECT_EQ(uploader_->report().uploads, 3u);
}

TEST_F(UploaderTest, BackupOfTheNextLeaderIsNoFork) {
  storage_.add("db", {20, "c"});
  database_.term_began = 5;
  database_.of_confirmation = {Code::kNotLeader, "not leader"};
  uploader_->check();
  database_.term_began = database_.now.index = 30;
  next();
  EXPECT_EQ(storage_.objects["db"], "content");
}

TEST_F(UploaderTest, ReplacesNothingThatItCannotSee) {
  storage_.find_failure = Status(Code::kUnavailable, "no route");
  uploader_->check();
  EXPECT_THAT(storage_.objects, IsEmpty());
  EXPECT_EQ(log_.lines().back(),
            "failed to upload to dir:/srv, file:db: cannot see whose backup is there: no route");
}

TEST_F(UploaderTest, ReplacesNoBackupWithoutACluster) {
  storage_.add("db", {3, ""});
  uploader_->check();
  EXPECT_EQ(storage_.objects["db"], "earlier");
  EXPECT_THAT(log_.lines().back(),
              AllOf(HasSubstr("names no cluster"), HasSubstr(R"("replaces": "3")")));
}

TEST_F(UploaderTest, StoresNothingIfTheListingFails) {
  use({.place = DirectoryConfig{"/srv", "db"},
       .interval = 1min,
       .timestamp = true,
       .keep = {.last = 1}});
  storage_.add("20250101000000_db", {900, "another"});
  for (const Code code : {Code::kUnavailable, Code::kDeadline, Code::kFailed}) {
    storage_.list_failure = {code, "down"};
    next();
    EXPECT_THAT(storage_.names(), ElementsAre("20250101000000_db"));
    EXPECT_TRUE(uploader_->report().is_failing);
  }
}

TEST_F(UploaderTest, KeyThatMayNotListStoresUnderNewNames) {
  use({.place = DirectoryConfig{"/srv", "db"},
       .interval = 1min,
       .timestamp = true,
       .keep = {.last = 1}});
  storage_.list_failure = listing_denied({Code::kFailed, "403"});
  next();
  next();
  clock_.advance(1min);
  uploader_->check();
  EXPECT_THAT(storage_.names(), ElementsAre("20260705120100_db", "20260705120200_db"));
}

TEST_F(UploaderTest, BackupOfTheSameSecondIsReplacedOnlyIfItIsTheClustersOwn) {
  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1min, .timestamp = true});
  storage_.list_failure = listing_denied({Code::kFailed, "403"});
  storage_.add("20260705120000_db", {3, "another"});
  uploader_->check();
  EXPECT_EQ(uploader_->report().uploads, 0u);
  storage_.add("20260705120000_db", {3, "c"});
  uploader_->check();
  EXPECT_EQ(uploader_->report().uploads, 1u);
}

TEST_F(UploaderTest, BackupThatANewerLeaderStoresDuringTheUploadIsNotDeleted) {
  use({.place = DirectoryConfig{"/srv", "db"},
       .interval = 1min,
       .timestamp = true,
       .keep = {.last = 1}});
  storage_.on_put = [this] { storage_.add("20260705120030_db", {99, "c"}); };
  uploader_->check();
  EXPECT_THAT(storage_.names(), ElementsAre("20260705120000_db", "20260705120030_db"));
}

TEST_F(UploaderTest, LastBackupThatASuccessorOvertakesIsStoredBesideIt) {
  uploader_->check();
  database_.now.index++;
  database_.on_copy = [this] { storage_.add("db", {3, "successor"}); };
  EXPECT_EQ(uploader_->back_up_last().code(), Code::kUnavailable);
  uploader_->check();
  EXPECT_EQ(uploader_->back_up_last().code(), Code::kFailed);
  EXPECT_THAT(storage_.names(), ElementsAre("cluster-c_db", "db")) << "it may be a copy for tests";
  is_superseded_ = true;
  EXPECT_EQ(uploader_->back_up_last().code(), Code::kFailed);
  EXPECT_THAT(storage_.names(), ElementsAre("db", "superseded-c_db"));
}

TEST_F(UploaderTest, WarnsOfASideBackupThatWouldStopARestore) {
  storage_.add("cluster-0b3c5d7e-1111-4222-8333-444455556666_db", {3, "stray"});
  uploader_->check();
  EXPECT_THAT(log_.lines().back(), HasSubstr("Restores fail until you move or delete it"));
}

TEST_F(UploaderTest, LastBackupBesideAStrangersStaysUndecided) {
  storage_.add("db", {3, "another"});
  EXPECT_EQ(uploader_->back_up_last().code(), Code::kFailed);
  EXPECT_THAT(storage_.names(), ElementsAre("cluster-c_db", "db"));
}

TEST_F(UploaderTest, StoresNothingAfterAHandover) {
  is_superseded_ = true;
  next();
  EXPECT_THAT(storage_.objects, IsEmpty());
}

}  // namespace
}  // namespace rqlite::backup
