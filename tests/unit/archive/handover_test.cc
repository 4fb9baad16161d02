#include "services/archive/handover.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "archive/archive_fixture.h"
#include "backup/fake_storage.h"
#include "fakes/fake_clock.h"
#include "services/archive/branches.h"
#include "services/archive/takeover.h"

// Clusters of several members, and the operator's settings. tests/unit/deployments has the races.
namespace rqlite::archive {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using Resume = Handover::Resume;

// A member of a cluster.
struct Container final : Handover::Node {
  Container(const Bucket& bucket, const Clock& clock, const NodeNames& names)
      : takeover(bucket, names, clock), handover(bucket, names, *this, clock) {}

  void admit_writes() override { is_admitted = true; }
  void end_writes(const std::string& why) override { refusal = why; }
  Status archive_writes(TimePoint /*deadline*/) override { return of_archive; }
  std::optional<backup::Origin> origin() override { return restored; }
  Status may_restore() override { return of_restore; }

  Status poll() { return handover.poll(); }
  bool serves() { return poll().ok() && is_admitted && refusal.empty(); }

  Takeover takeover;
  Handover handover;
  bool is_admitted = false;
  std::string refusal;
  std::optional<backup::Origin> restored;
  Status of_archive;
  Status of_restore;
};

class HandoverTest : public ::testing::Test, private Sleeper {
 protected:
  Container container(const std::string& cluster, const std::string& member = "1") {
    return {bucket_, clock_, {cluster, member, "shop"}};
  }
  // Calls `meanwhile` once a second. Returns the seconds that it took, or the error.
  std::string take(
      Container& container, std::function<void()> meanwhile = [] {}, Nanos timeout = 1h) {
    meanwhile_ = std::move(meanwhile);
    slept_ = {};
    const Status status = container.takeover.take(*this, timeout);
    return status.ok() ? std::to_string(slept_ / 1s) : status.text();
  }
  // Returns the seconds until `old` resumes, at most 60.
  int resumes_after(Container& old, const std::function<void()>& meanwhile = [] {}) {
    int seconds = 0;
    for (; seconds < 60 && !(old.poll().ok() && old.handover.resume() != Resume::kNot); seconds++) {
      clock_.advance(1s);
      meanwhile();
    }
    return seconds;
  }
  std::string& owner() {
    return storage_.objects["p/history/" + bucket_.prefix_of("handover") + "nodes/owner"];
  }

  FakeClock clock_;
  backup::FakeStorage storage_;
  const Bucket bucket_{storage_, "p/db"};

 private:
  bool sleep(Nanos time) override {
    clock_.advance(time);
    slept_ += time;
    if (slept_ % 1s == 0s) meanwhile_();
    return true;
  }

  std::function<void()> meanwhile_;
  Nanos slept_{0};
};

TEST_F(HandoverTest, NewClusterWaitsUntilTheOldOneHasArchivedItsWrites) {
  Container old = container("a");
  Container next = container("b");
  EXPECT_EQ(take(old), "0");
  EXPECT_TRUE(old.serves());
  EXPECT_EQ(take(next, [&] { EXPECT_FALSE(old.serves()); }), "1");
  EXPECT_THAT(old.refusal, HasSubstr("the cluster b has taken over"));
  EXPECT_TRUE(next.serves());
}

TEST_F(HandoverTest, WaitsForEveryMemberAsLongAsItIsAtWork) {
  Container leader = container("a", "1");
  Container follower = container("a", "2");
  Container next = container("b");
  EXPECT_TRUE(leader.serves() && follower.serves());
  int seconds = 0;
  const auto poll = [&] {
    follower.of_archive = ++seconds < 40 ? Status(Code::kDeadline, "queued") : Status();
    EXPECT_TRUE(leader.poll().ok());
    EXPECT_EQ(follower.poll(), follower.of_archive);
  };
  EXPECT_EQ(take(next, poll), "40");
  EXPECT_FALSE(follower.handover.has_missed());
}

TEST_F(HandoverTest, FailsIfTheOldClusterIsAliveButNeverDone) {
  Container old = container("a");
  Container next = container("b");
  EXPECT_TRUE(old.serves());
  old.of_archive = {Code::kDiskFull, "full"};
  EXPECT_THAT(
      take(next, [&] { EXPECT_FALSE(old.poll().ok()); }, 1min), HasSubstr("still archiving"));
}

TEST_F(HandoverTest, NodeThatIsRefusedForGoodDoesNotHoldUpTheClusterThatHasWritten) {
  Container old = container("a");
  EXPECT_TRUE(old.serves());
  owner() = "b shop\n";
  storage_.add("p/20200101000000_db", {7, "b"});

  old.of_archive = {Code::kUnavailable, "no connection"};
  EXPECT_FALSE(old.poll().ok());
  EXPECT_FALSE(container("b").serves());

  old.of_archive = {Code::kFailed, "the last backup there is of another cluster"};
  EXPECT_EQ(old.poll(), old.of_archive);
  EXPECT_TRUE(old.handover.has_missed());
  EXPECT_TRUE(container("b").serves());
}

TEST_F(HandoverTest, WaitsForACrashedClusterOnceAndForAStoppedOneNever) {
  Container crashed = container("a");
  Container stopped = container("b");
  Container next = container("c");
  EXPECT_TRUE(crashed.serves());
  EXPECT_EQ(take(stopped), "10");
  EXPECT_TRUE(stopped.serves() && stopped.handover.leave().ok());
  EXPECT_EQ(take(next), "0");
}

TEST_F(HandoverTest, NodeThatStartsAgainIsAwaitedAgain) {
  Container old = container("a");
  EXPECT_TRUE(old.serves() && old.handover.leave().ok());
  Container again = container("a");
  Container next = container("b");
  EXPECT_TRUE(again.serves());
  EXPECT_EQ(take(next, [&] { EXPECT_TRUE(again.poll().ok()); }), "1");
}

TEST_F(HandoverTest, ClusterThatIsOvertakenWhileItWaitsDeletesNoMarker) {
  Container old = container("a");
  Container first = container("b");
  EXPECT_TRUE(old.serves());
  EXPECT_EQ(take(first, [&] { owner() = "c shop\n"; }), "1");
  EXPECT_FALSE(first.serves());
  EXPECT_TRUE(old.poll().ok());
  EXPECT_FALSE(old.handover.has_missed());
}

TEST_F(HandoverTest, OutageEndsNoWritesButAdmitsNoneAfterAStart) {
  Container running = container("a", "1");
  Container restarted = container("a", "2");
  EXPECT_TRUE(running.serves());
  storage_.failure = {Code::kUnavailable, "away"};
  EXPECT_EQ(running.poll().text(), "away");
  EXPECT_EQ(restarted.poll().text(), "away");
  EXPECT_EQ(running.refusal, "");
  EXPECT_FALSE(restarted.is_admitted);
  storage_.failure = {};
  EXPECT_TRUE(running.serves() && restarted.serves());
}

TEST_F(HandoverTest, OutageOfBothClustersDoesNotMakeTheOldOneDead) {
  Container old = container("a");
  Container next = container("b");
  EXPECT_TRUE(old.serves());
  int seconds = 0;
  const auto outage = [&] {
    storage_.failure = ++seconds < 30 ? Status(Code::kUnavailable, "away") : Status();
    EXPECT_TRUE(seconds <= 32 || old.poll().ok());
  };
  EXPECT_EQ(take(next, outage), "33");
}

TEST_F(HandoverTest, OnlyTheOperatorLetsAClusterTakeOverWithoutARestore) {
  Container old = container("a");
  Container stray = container("b");
  Container replacing(bucket_, clock_, {"c", "1", "shop", {"a"}});
  EXPECT_TRUE(old.serves());
  EXPECT_FALSE(stray.serves());
  EXPECT_TRUE(old.serves());
  EXPECT_TRUE(replacing.serves());
  EXPECT_FALSE(old.serves());
}

TEST_F(HandoverTest, MembersThatJoinARecoveredClusterDoNotWaitForTheLostOne) {
  EXPECT_TRUE(container("a", "1").serves() && container("a", "2").serves());
  EXPECT_TRUE(Container(bucket_, clock_, {"b", "1", "shop", {"a"}}).serves());
  EXPECT_TRUE(container("b", "2").serves());
}

TEST_F(HandoverTest, OnlyTheClusterOfTheLastBackupClaimsAStorageWithoutAnOwner) {
  Container right = container("a");
  Container empty = container("b");
  storage_.add("p/20200101000000_db", {7, "a"});
  EXPECT_TRUE(empty.serves());
  EXPECT_FALSE(empty.handover.is_owner());
  // It has to wait until the other one has seen the owner.
  EXPECT_FALSE(right.serves());
  EXPECT_FALSE(empty.serves());
  EXPECT_LE(resumes_after(right), 11);
  EXPECT_EQ(right.handover.resume(), Resume::kWithData);
}

TEST_F(HandoverTest, RenameNeedsReplacesEvenWithoutAnOwner) {
  storage_.add("p/20200101000000_db", {7, "a", {}, "old"});
  Container unaware = container("b");
  Container renamed(bucket_, clock_, {"c", "1", "shop", {"old"}});
  EXPECT_THAT(take(unaware), HasSubstr(R"("replaces": "old")"));
  EXPECT_EQ(take(renamed), "0");
}

TEST_F(HandoverTest, PausedNodeLearnsThatItHasMissedTheHandover) {
  Container polls = container("a", "1");
  Container stops = container("a", "2");
  Container drains = container("a", "3");
  Container next = container("b");
  EXPECT_TRUE(polls.serves() && stops.serves() && drains.serves());
  EXPECT_EQ(take(next), "10");
  drains.of_archive = {Code::kDeadline, "queued"};
  EXPECT_TRUE(polls.poll().ok() && stops.handover.leave().ok() && !drains.poll().ok());
  for (const Container* each : {&polls, &stops, &drains}) EXPECT_TRUE(each->handover.has_missed());
}

TEST_F(HandoverTest, AnotherDatabaseChangesNothing) {
  Container production = container("a");
  Container staging(bucket_, clock_, {"b", "1", "staging"});
  EXPECT_TRUE(production.serves());
  const auto before = storage_.objects;
  EXPECT_THAT(take(staging), HasSubstr(R"("staging", but the storage is that of "shop")"));
  EXPECT_EQ(storage_.objects, before);
}

// The new cluster restores, and is not ready yet.
class HandedOverTest : public HandoverTest {
 protected:
  HandedOverTest() {
    EXPECT_TRUE(old_.serves());
    EXPECT_EQ(take(next_, [this] { EXPECT_TRUE(old_.poll().ok()); }), "1");
    EXPECT_FALSE(old_.handover.has_missed());
  }
  void store_backup_of_successor() {
    storage_.add("p/20200101000000_db", {7, "b"});
    EXPECT_TRUE(put_link(bucket_, {1, "b", "a", 5}).ok());
  }

  Container old_ = container("a");
  Container next_ = container("b");
};

TEST_F(HandedOverTest, SuccessorThatHasNotServedIsGoneOnceItsHeartbeatStandsStill) {
  EXPECT_EQ(resumes_after(old_, [this] { EXPECT_TRUE(next_.takeover.keep_heartbeat().ok()); }), 60);
  EXPECT_LE(resumes_after(old_), 11);
  EXPECT_EQ(old_.handover.resume(), Resume::kWithData);
  EXPECT_FALSE(next_.serves()) << "it only seemed to be gone";
}

TEST_F(HandedOverTest, SuccessorThatHasServedIsGoneOnlyOnceAllMembersHaveLeft) {
  Container second = container("b", "2");
  EXPECT_TRUE(next_.serves() && second.serves());
  EXPECT_EQ(resumes_after(old_), 60);
  EXPECT_TRUE(next_.handover.leave().ok());
  EXPECT_EQ(resumes_after(old_), 60);
  EXPECT_TRUE(second.handover.leave().ok());
  EXPECT_LE(resumes_after(old_), 11);
}

TEST_F(HandedOverTest, OtherMembersResumeAtOnce) {
  Container second = container("a", "2");
  EXPECT_FALSE(second.serves());
  EXPECT_LE(resumes_after(old_), 11);
  EXPECT_EQ(resumes_after(second), 0);
  EXPECT_TRUE(container("a", "2").serves());
}

TEST_F(HandedOverTest, OutageDoesNotMakeTheSuccessorGone) {
  EXPECT_TRUE(old_.poll().ok());
  storage_.failure = {Code::kUnavailable, "away"};
  EXPECT_EQ(resumes_after(old_), 60);
  storage_.failure = {};
  EXPECT_EQ(resumes_after(old_), 10);
}

TEST_F(HandedOverTest, BackupOfTheOriginIsNothingNew) {
  storage_.add("p/20200101000000_db", {7, "origin"});
  old_.restored = backup::Origin{{7, "origin"}, backup::Version{9, "origin"}};
  EXPECT_LE(resumes_after(old_), 11);
  EXPECT_EQ(old_.handover.resume(), Resume::kWithData);
}

TEST_F(HandedOverTest, NodeRestoresOnlyABackupThatContinuesIt) {
  storage_.add("p/20200101000000_db", {7, "b"});
  EXPECT_EQ(resumes_after(old_), 60) << "b has begun empty";
  EXPECT_THAT(old_.refusal, HasSubstr("they do not continue this node's data"));
  store_backup_of_successor();
  EXPECT_LE(resumes_after(old_), 11);
  EXPECT_EQ(old_.handover.resume(), Resume::kByRestore);
  EXPECT_EQ(owner(), "b shop\n");
}

TEST_F(HandedOverTest, NodeThatCannotRestoreKeepsItsDataAndSaysWhy) {
  store_backup_of_successor();
  old_.of_restore = invalid("another key");
  EXPECT_EQ(resumes_after(old_), 60);
  EXPECT_THAT(old_.refusal, HasSubstr("does not restore: another key"));
}

TEST_F(HandedOverTest, OwnerThatLacksStoredWritesDoesNotServe) {
  store_backup_of_successor();
  owner() = "a shop\n";
  Container restarted = container("a");
  EXPECT_FALSE(restarted.serves());
  EXPECT_THAT(restarted.refusal, HasSubstr("stored writes that this node lacks"));
}

TEST_F(HandedOverTest, OwnerNamesTheMarkerThatHoldsItUp) {
  EXPECT_TRUE(next_.serves());
  owner() = "a shop\n";
  Container restarted = container("a");
  EXPECT_FALSE(restarted.serves());
  EXPECT_THAT(restarted.refusal, HasSubstr("delete p/history/"));
}

// "d" continues "c", but "c" stores the last backup.
class LateBackupTest : public ArchiveFixture {
 protected:
  LateBackupTest() {
    back_up("1");
    archive("a");
    successors_backup_ = bucket_.backup_of(restore_as("d", "2"));
    clock_.advance(1s);
    back_up("1a");
  }
  // Whether a node of `cluster` takes writes after a start. Another than "c" has restored "1a".
  bool serves(const std::string& cluster) {
    const NodeNames names{cluster, "1", "shop"};
    EXPECT_TRUE(HandoverFolder(bucket_, clock_).write_owner(names).ok());
    Container node(bucket_, clock_, names);
    const backup::Version end{leader_->last(), "c"};
    if (cluster != "c") node.restored = backup::Origin{{1, "c"}, end};
    const bool does = node.serves();
    EXPECT_TRUE(node.handover.leave().ok());
    return does;
  }

  std::string successors_backup_;
};

TEST_F(LateBackupTest, HidesNoWritesOfTheSuccessor) {
  EXPECT_FALSE(serves("c"));
  EXPECT_FALSE(serves("idle"));
  EXPECT_TRUE(serves("d"));
}

TEST_F(LateBackupTest, SuccessorWithoutABackupHoldsNobodyUp) {
  storage_.objects.erase(successors_backup_);
  EXPECT_TRUE(serves("c"));
  EXPECT_TRUE(serves("idle"));
}

TEST_F(LateBackupTest, EarlierForkHoldsNobodyUp) {
  archive("b");
  EXPECT_TRUE(serves("c"));
  EXPECT_TRUE(serves("idle"));
}

}  // namespace
}  // namespace rqlite::archive
