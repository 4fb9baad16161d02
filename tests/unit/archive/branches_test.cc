#include "services/archive/branches.h"

#include <string>
#include <vector>

#include "archive/archive_fixture.h"
#include "services/archive/handover_folder.h"
#include "services/archive/pruning.h"
#include "services/backup/succession.h"

namespace rqlite::archive {
namespace {

using ::testing::IsEmpty;

class BranchesTest : public ArchiveFixture {
 protected:
  // The cluster "c" has the state "1a".
  BranchesTest() {
    back_up("1");
    archive("a");
  }

  std::vector<std::string> branches() {
    std::vector<std::string> clusters;
    const Result<std::vector<Branch>> found = find_branches(bucket_);
    for (const Branch& each : *found) {
      if (each.is_open()) clusters.push_back(each.base.cluster);
    }
    return clusters;
  }
};

TEST_F(BranchesTest, ClusterThatIsContinuedInFullIsNoBranch) {
  restore_as("d", "2");
  history_.write("-", /*is_void=*/true);
  clock_.advance(Archiver::kIdleUploadEvery);
  upload();
  EXPECT_THAT(branches(), ElementsAre("d"));
  EXPECT_EQ(restored(), "2");
  EXPECT_THAT(warnings(), IsEmpty());
}

TEST_F(BranchesTest, RestoreTakesLaterWritesOfTheOlderCluster) {
  const Object base = restore_as("d", "2");
  archive("b");
  EXPECT_THAT(branches(), ElementsAre("c", "d"));
  EXPECT_EQ(restored(), "1ab");
  EXPECT_THAT(warnings(),
              ElementsAre(AllOf(HasSubstr("-cluster d"), HasSubstr(bucket_.backup_of(base)))));
  storage_.objects.erase(bucket_.backup_of(base));
  EXPECT_THAT(warnings(), IsEmpty());
}

TEST_F(BranchesTest, RestoreOfTheNewerClusterNamesWritesThatItLacks) {
  forked_at();
  archive("b");
  restore_as("d", "2");
  EXPECT_EQ(restored(), "2");
  EXPECT_THAT(warnings(), ElementsAre(HasSubstr("-cluster c")));
}

TEST_F(BranchesTest, WritesAfterTheFirstMissedHandoverDoNotDisplaceTheSuccessor) {
  HandoverFolder folder(bucket_, clock_);
  const HandoverFolder::Entry marker{HandoverFolder::Kind::kMarker, "c_1_5", "c", "1"};
  ASSERT_TRUE(folder.put_missed(marker).ok());
  restore_as("d", "2");
  clock_.advance(1s);
  archive("b");
  EXPECT_EQ(restored(), "2");
  ASSERT_TRUE(folder.put_missed(marker).ok());  // by a start that has stalled
  EXPECT_EQ(restored(), "2");
  EXPECT_THAT(warnings(), ElementsAre(HasSubstr("-cluster c")));
}

TEST_F(BranchesTest, LaterBackupOfEarlierWritesDoesNotCount) {
  forked_at();
  archive("b");
  restore_as("d", "2");
  clock_.advance(1s);
  back_up("1ab");
  EXPECT_EQ(restored(), "2");
  EXPECT_THAT(warnings(), ElementsAre(HasSubstr("-cluster c")));
}

TEST_F(BranchesTest, TwoClustersFromOneStateAreBothBranches) {
  restore_as("d", "2");
  restore_as("e", "3");
  EXPECT_THAT(branches(), ElementsAre("d", "e"));
  EXPECT_EQ(restored(), "3");
  EXPECT_THAT(warnings(), ElementsAre(HasSubstr("-cluster d")));
}

TEST_F(BranchesTest, StateThatTheOperatorHasGivenUpIsNoBranch) {
  start_cluster("d");
  back_up("2", backup::Version{UINT64_MAX, "c"});
  EXPECT_THAT(branches(), ElementsAre("d"));
}

TEST_F(BranchesTest, FirstClusterIsABranchOnlyBesideAnother) {
  back_up("1a", backup::empty_state());
  EXPECT_THAT(branches(), IsEmpty());
  start_cluster("d");
  back_up("2", backup::empty_state());
  EXPECT_THAT(branches(), ElementsAre("c", "d"));
}

TEST_F(BranchesTest, TimeBeforeTheFirstChangeOfARestoredClusterHasTheStateBefore) {
  const backup::Version end{leader_->last(), "c"};
  start_cluster("d");
  database_.restored = backup::Origin{.last_backup = {}, .is_unchanged = true};
  clock_.advance(1h);
  const Goal idle = this_time();
  upload();
  EXPECT_EQ(leader_->backup_reason(0s), "");
  database_.restored->is_unchanged = false;
  history_.write("b");
  const Goal changed = this_time();
  clock_.advance(1s);
  back_up("1ab", end);
  EXPECT_EQ(restored(idle), "1a");
  EXPECT_THAT(restored(changed), HasSubstr("has a gap"));
}

TEST_F(BranchesTest, LinkStaysWhileOneOfItsClustersHasABackup) {
  const Object second = restore_as("d", "2");
  start_cluster("e");
  const std::string newest = bucket_.backup_of(back_up("3", backup::Version{1, "d"}));
  const auto links_without = [&](const std::string& backup) {
    storage_.objects.erase(backup);
    EXPECT_TRUE(prune(bucket_, "e", newest, history_.last(), true).ok());
    return read_links(bucket_)->size();
  };
  EXPECT_EQ(links_without(storage_.objects.begin()->first), 2);
  EXPECT_EQ(links_without(bucket_.backup_of(second)), 1);
}

TEST(RelativesTest, FollowLinksBothWaysButNoReplacement) {
  const std::vector<Link> links{{1, "b", "a", 5},
                                {2, "c", "a", 5},
                                {3, "d", "c", 9},
                                {4, "e", "d", UINT64_MAX},
                                {5, "f", "e", 3}};
  EXPECT_THAT(relatives_of("b", links), ElementsAre("a", "b", "c", "d"));
  EXPECT_THAT(relatives_of("f", links), ElementsAre("e", "f"));
  EXPECT_THAT(relatives_of("x", links), ElementsAre("x"));
}

}  // namespace
}  // namespace rqlite::archive
