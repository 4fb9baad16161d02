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
    Drain::Archive* const archive = has_archive_ ? this : nullptr;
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
  has_archive_ = false;
  queued_ = Drain::Queued::kSpooled;
  EXPECT_TRUE(drain());
  EXPECT_THAT(calls_, Contains("clients 1s"));
}

TEST_F(DrainTest, SpooledRequestsAreMissingFromTheArchive) {
  queued_ = Drain::Queued::kSpooled;
  EXPECT_FALSE(drain());
}

TEST_F(DrainTest, RequestsAtRiskMakeItIncomplete) {
  has_archive_ = false;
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

}  // namespace
}  // namespace rqlite::rqlited
