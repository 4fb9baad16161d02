#include "rqlited/drain.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "common/base/duration.h"
#include "fakes/fake_clock.h"
#include "fakes/fake_sleeper.h"

namespace rqlite::rqlited {
namespace {

using namespace std::chrono_literals;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::Not;

// The leader of a cluster with other voters. The archive's timeout is 30 s.
class DrainTest : public ::testing::Test, private Drain::Node, private Drain::Archive {
 protected:
  bool drain() {
    Drain::Archive* const archive = has_backups_ ? this : nullptr;
    return Drain(*this, archive, clock_, sleeper_, options_).run();
  }

  FakeClock clock_;
  FakeSleeper sleeper_{clock_};
  Drain::Options options_{.queue_timeout = 5s, .transfers_leadership = true};
  bool leads_ = true;
  bool has_leader_ = true;
  bool has_other_voters_ = true;
  bool can_leave_ = true;
  Drain::Queued queued_ = Drain::Queued::kStored;
  bool votes_ = true;
  Drain::OtherVoters others_;
  bool has_backups_ = true;
  bool has_archive_ = true;
  bool has_backup_ = true;
  bool has_acknowledged_writes_ = true;
  Status upload_;
  Nanos upload_takes_{0};
  std::vector<std::string> calls_;

 private:
  bool leads() override { return leads_; }
  bool has_leader() override { return has_leader_; }
  bool is_member() override { return true; }
  bool has_other_voters() override { return has_other_voters_; }
  bool votes() override { return votes_; }
  Drain::OtherVoters ask_other_voters() override { return others_; }
  Drain::Queued drain_queue(Nanos timeout) override {
    calls_.push_back("queue " + format_duration(timeout));
    return queued_;
  }
  void drain_clients(Nanos timeout) override {
    calls_.push_back("clients " + format_duration(timeout));
  }
  bool leave() override {
    calls_.emplace_back("leave");
    return can_leave_;
  }
  void transfer_leadership() override {
    calls_.emplace_back("transfer");
    leads_ = false;
  }

  bool has_archive() override { return has_archive_; }
  Nanos stop_timeout() override { return 30s; }
  bool has_backup() override { return has_backup_; }
  bool has_acknowledged_writes() override { return has_acknowledged_writes_; }
  Status complete(TimePoint deadline) override {
    const Nanos timeout = deadline - clock_.now();
    calls_.push_back("archive " + format_duration(timeout));
    clock_.advance(std::min(timeout, upload_takes_));
    return upload_;
  }
};

TEST_F(DrainTest, LeaderArchivesBeforeTheQueueAndAgainAfterTheTransfer) {
  options_.leaves = true;
  EXPECT_TRUE(drain());
  EXPECT_THAT(calls_, ElementsAre("archive 3s", "queue 5s", "clients 10s", "leave", "transfer",
                                  "archive 30s"));
}

TEST_F(DrainTest, OnlyVoterTransfersNothing) {
  has_other_voters_ = false;
  EXPECT_TRUE(drain());
  EXPECT_THAT(calls_, ElementsAre("queue 5s", "clients 10s", "archive 30s"));
}

TEST_F(DrainTest, FirstBackupMayTakeTheWholeTimeoutButLeavesAShortUpload) {
  has_backup_ = false;
  upload_takes_ = 29s;
  EXPECT_TRUE(drain());
  EXPECT_EQ(calls_.front(), "archive 30s");
  EXPECT_EQ(calls_.back(), "archive 3s");
}

TEST_F(DrainTest, SpooledRequestsAreSafeAndShortenTheWaitForClients) {
  has_backups_ = false;
  queued_ = Drain::Queued::kSpooled;
  EXPECT_TRUE(drain());
  EXPECT_THAT(calls_, Contains("clients 1s"));
}

TEST_F(DrainTest, SpooledRequestsAreMissingFromTheArchive) {
  queued_ = Drain::Queued::kSpooled;
  EXPECT_FALSE(drain());
}

TEST_F(DrainTest, RequestsAtRiskMakeItIncomplete) {
  has_backups_ = false;
  queued_ = Drain::Queued::kAtRisk;
  EXPECT_FALSE(drain());
}

TEST_F(DrainTest, NodeThatCannotLeaveKeepsItsLeadershipAndStillArchives) {
  options_.leaves = options_.must_leave = true;
  can_leave_ = false;
  EXPECT_FALSE(drain());
  EXPECT_THAT(calls_, Not(Contains("transfer")));
  EXPECT_EQ(calls_.back(), "archive 30s");
}

TEST_F(DrainTest, FormerLeaderRetriesUntilTheStorageIsBack) {
  upload_ = {Code::kUnavailable, "no connection"};
  sleeper_.at(20s, [this] { upload_ = {}; });
  EXPECT_TRUE(drain());
  EXPECT_EQ(sleeper_.elapsed(), 20s);
}

TEST_F(DrainTest, FormerLeaderGivesUpAtTheTimeout) {
  upload_ = {Code::kUnavailable, "no connection"};
  EXPECT_FALSE(drain());
  EXPECT_EQ(sleeper_.elapsed(), 29500ms);
}

TEST_F(DrainTest, ForkedArchiveIsNotRetried) {
  upload_ = {Code::kFailed, "the archive has forked"};
  EXPECT_FALSE(drain());
  EXPECT_EQ(sleeper_.elapsed(), 0s);
}

TEST_F(DrainTest, FollowerTriesOnceAndReliesOnItsLeader) {
  leads_ = false;
  upload_ = {Code::kUnavailable, "no connection"};
  EXPECT_TRUE(drain());
  EXPECT_THAT(calls_, ElementsAre("queue 5s", "clients 10s", "archive 3s"));
}

TEST_F(DrainTest, FollowerStaysWhileTheLeaderNeedsItsQuorumForABackup) {
  leads_ = false;
  upload_ = {Code::kNoLeader, "the archive needs a new backup from a leader"};
  sleeper_.at(8s, [this] { upload_ = {}; });
  EXPECT_TRUE(drain());
  EXPECT_EQ(sleeper_.elapsed(), 8s);
}

TEST_F(DrainTest, MemberWithoutLeaderReportsWritesThatItHasNotApplied) {
  leads_ = has_leader_ = has_acknowledged_writes_ = false;
  EXPECT_FALSE(drain());
}

// The same leader with backups, but without an archive. It has two other voters, which are gone.
class LastBackupTest : public DrainTest {
 protected:
  LastBackupTest() {
    has_archive_ = false;
    others_ = {.count = 2};
  }
  void follow_a_stopping_leader() {
    leads_ = false;
    others_ = {.count = 2, .responding = 1, .last_leader_responds = true};
    upload_ = {Code::kNoLeader, "only the node that has led last can store the last backup"};
  }
};

TEST_F(LastBackupTest, RollingRestartNeitherUploadsNorWaits) {
  others_ = {.count = 2, .responding = 2, .serving = 2};
  EXPECT_TRUE(drain());
  EXPECT_THAT(calls_, ElementsAre("queue 5s", "clients 10s", "transfer"));
  EXPECT_EQ(sleeper_.elapsed(), 0s);
}

TEST_F(LastBackupTest, LastVoterTakesItAfterItsClients) {
  EXPECT_TRUE(drain());
  EXPECT_THAT(calls_, ElementsAre("queue 5s", "clients 10s", "archive 30s"));
}

TEST_F(LastBackupTest, HalfOfTheVotersCannotGoOn) {
  others_ = {.count = 3, .responding = 2, .serving = 2};
  EXPECT_TRUE(drain());
  EXPECT_EQ(calls_.back(), "archive 30s");
}

TEST_F(LastBackupTest, VoterLeavesItToALeaderThatServes) {
  follow_a_stopping_leader();
  others_.last_leader_serves = true;
  EXPECT_TRUE(drain());
  EXPECT_THAT(calls_, ElementsAre("queue 5s", "clients 10s"));
}

TEST_F(LastBackupTest, ReadReplicaOwesNone) {
  leads_ = votes_ = false;
  EXPECT_TRUE(drain());
  EXPECT_THAT(calls_, ElementsAre("queue 5s", "clients 10s"));
}

TEST_F(LastBackupTest, LeaderKeepsItsRoleAndWaitsForTheQueuesOfStoppingVoters) {
  others_ = {.count = 2, .responding = 2, .draining = 1};
  sleeper_.at(1s, [this] { others_.draining = 0; });
  EXPECT_TRUE(drain());
  EXPECT_THAT(calls_, ElementsAre("queue 5s", "clients 10s", "archive 29s"));
}

TEST_F(LastBackupTest, VoterThatNeverEndsItsDrainDelaysItOnlyBriefly) {
  others_ = {.count = 2, .responding = 2, .draining = 1};
  EXPECT_TRUE(drain());
  EXPECT_EQ(calls_.back(), "archive 27s");
}

TEST_F(LastBackupTest, FollowerWaitsUntilTheStoppingLeaderHasStoredIt) {
  follow_a_stopping_leader();
  sleeper_.at(8s, [this] { upload_ = {}; });
  EXPECT_TRUE(drain());
  EXPECT_EQ(sleeper_.elapsed(), 8s);
}

TEST_F(LastBackupTest, FollowerFailsOnceNobodyCanStoreIt) {
  follow_a_stopping_leader();
  sleeper_.at(2s, [this] { others_ = {.count = 2}; });
  EXPECT_FALSE(drain());
  EXPECT_EQ(sleeper_.elapsed(), 2s);
}

TEST_F(LastBackupTest, UnreachableStorageFailsTheStopAtTheTimeout) {
  upload_ = {Code::kUnavailable, "no connection"};
  EXPECT_FALSE(drain());
  EXPECT_EQ(sleeper_.elapsed(), 29500ms);
}

TEST_F(LastBackupTest, RefusalIsNotRetried) {
  upload_ = {Code::kFailed, "the last backup there is of another cluster"};
  EXPECT_FALSE(drain());
  EXPECT_EQ(sleeper_.elapsed(), 0s);
}

TEST_F(LastBackupTest, WritesThatItCannotHaveFailTheStop) {
  has_acknowledged_writes_ = false;
  EXPECT_FALSE(drain());
  has_acknowledged_writes_ = true;
  queued_ = Drain::Queued::kSpooled;
  EXPECT_FALSE(drain());
}

}  // namespace
}  // namespace rqlite::rqlited
