#include "services/archive/handover.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "backup/fake_storage.h"
#include "fakes/fake_clock.h"
#include "services/archive/branches.h"

namespace rqlite::archive {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

// A member of a cluster.
struct Container final : Handover::Node {
  Container(const Bucket& bucket, const Clock& clock, Handover::Names names)
      : handover(bucket, std::move(names), clock) {}

  void end_writes(const std::string& why) override { refusal = why; }
  Status archive_writes(TimePoint) override { return of_archive; }
  Status poll() { return handover.poll(*this); }

  Handover handover;
  std::string refusal;
  Status of_archive;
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
    const Status status = container.handover.take(*this, timeout);
    return status.ok() ? std::to_string(slept_ / 1s) : status.text();
  }

  Handover::Resume resume(
      Container& old, std::function<void()> meanwhile = [] {},
      const std::optional<backup::Origin>& origin = {}) {
    meanwhile_ = std::move(meanwhile);
    return *old.handover.resume(*this, origin);
  }
  // Returns the seconds until `old` finds its successor gone, at most 60.
  int abandoned_after(Container& old, const std::function<void()>& meanwhile = [] {}) {
    int seconds = 0;
    for (; seconds < 60 && !(old.poll().ok() && old.handover.is_abandoned()); seconds++) {
      clock_.advance(1s);
      meanwhile();
    }
    return seconds;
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
  EXPECT_TRUE(old.poll().ok());
  EXPECT_EQ(take(next, [&] { EXPECT_TRUE(old.poll().ok()); }), "1");
  EXPECT_THAT(old.refusal, HasSubstr("the cluster b has taken over"));
  EXPECT_TRUE(next.poll().ok());
  EXPECT_EQ(next.refusal, "");
}

TEST_F(HandoverTest, WaitsForEveryMemberAsLongAsItIsAtWork) {
  Container leader = container("a", "1");
  Container follower = container("a", "2");
  Container next = container("b");
  EXPECT_TRUE(leader.poll().ok() && follower.poll().ok());
  int seconds = 0;
  const auto poll = [&] {
    follower.of_archive = ++seconds < 40 ? Status(Code::kDeadline, "queued") : Status();
    EXPECT_TRUE(leader.poll().ok());
    EXPECT_EQ(follower.poll(), follower.of_archive);
  };
  EXPECT_EQ(take(next, poll), "40");
}

TEST_F(HandoverTest, FailsIfTheOldClusterIsAliveButNeverDone) {
  Container old = container("a");
  Container next = container("b");
  EXPECT_TRUE(old.poll().ok());
  old.of_archive = {Code::kDiskFull, "full"};
  EXPECT_THAT(
      take(next, [&] { EXPECT_FALSE(old.poll().ok()); }, 1min), HasSubstr("still archiving"));
}

TEST_F(HandoverTest, WaitsForACrashedClusterOnceAndForAStoppedOneNever) {
  Container crashed = container("a");
  Container stopped = container("b");
  Container next = container("c");
  EXPECT_TRUE(crashed.poll().ok());
  EXPECT_EQ(take(stopped), "10");
  EXPECT_TRUE(stopped.handover.leave().ok());
  EXPECT_EQ(take(next), "0");
}

TEST_F(HandoverTest, NodeThatStartsAgainIsAwaitedAgain) {
  Container old = container("a");
  EXPECT_TRUE(old.poll().ok() && old.handover.leave().ok());
  Container again = container("a");
  Container next = container("b");
  EXPECT_TRUE(again.poll().ok());
  EXPECT_EQ(take(next, [&] { EXPECT_TRUE(again.poll().ok()); }), "1");
}

TEST_F(HandoverTest, OfTwoNewClustersTheLaterWaitsForBothOthers) {
  Container old = container("a");
  Container first = container("b");
  Container second = container("c");
  EXPECT_TRUE(old.poll().ok());
  EXPECT_THAT(take(first, [&] { storage_.list_failure = {Code::kFailed, "slow"}; }),
              HasSubstr("slow"));
  storage_.list_failure = {};
  int seconds = 0;
  EXPECT_EQ(take(second, [&] { EXPECT_TRUE((++seconds < 5 ? first : old).poll().ok()); }), "5");
  EXPECT_NE(first.refusal, "");
  EXPECT_NE(old.refusal, "");
}

TEST_F(HandoverTest, ClusterThatIsOvertakenWhileItWaitsDeletesNoMarker) {
  Container old = container("a");
  Container first = container("b");
  EXPECT_TRUE(old.poll().ok());
  const std::string owner = storage_.objects.rbegin()->first;
  EXPECT_EQ(take(first, [&] { storage_.objects[owner] = "c shop\n"; }), "1");
  EXPECT_EQ(storage_.objects.size(), 5) << "the owner, and two markers with their heartbeats";
  EXPECT_TRUE(first.poll().ok());
  EXPECT_NE(first.refusal, "");
}

TEST_F(HandoverTest, OutageEndsNoWritesAndTakesNothingBack) {
  Container old = container("a");
  Container next = container("b");
  EXPECT_TRUE(old.poll().ok());
  EXPECT_EQ(take(next), "10");
  storage_.failure = {Code::kUnavailable, "away"};
  EXPECT_EQ(old.poll().text(), "away");
  EXPECT_EQ(old.refusal, "");
  storage_.failure = {};
  EXPECT_TRUE(old.poll().ok() && next.handover.leave().ok() && old.poll().ok());
  EXPECT_NE(old.refusal, "");
  EXPECT_EQ(storage_.objects.rbegin()->second, "b shop\n");
}

TEST_F(HandoverTest, OutageOfBothClustersDoesNotMakeTheOldOneDead) {
  Container old = container("a");
  Container next = container("b");
  EXPECT_TRUE(old.poll().ok());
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
  EXPECT_TRUE(old.poll().ok() && stray.poll().ok() && old.poll().ok());
  EXPECT_NE(stray.refusal, "");
  EXPECT_EQ(old.refusal, "");
  EXPECT_TRUE(replacing.poll().ok() && old.poll().ok());
  EXPECT_EQ(replacing.refusal, "");
  EXPECT_NE(old.refusal, "");
}

TEST_F(HandoverTest, OnlyTheClusterOfTheLastBackupClaimsAStorageWithoutAnOwner) {
  Container right = container("a");
  Container empty = container("b");
  storage_.add("p/20200101000000_db", {7, "a"});
  EXPECT_TRUE(empty.poll().ok() && right.poll().ok() && empty.poll().ok());
  EXPECT_EQ(right.refusal, "");
  EXPECT_NE(empty.refusal, "");
}

class HandedOverTest : public HandoverTest {
 protected:
  HandedOverTest() {
    EXPECT_TRUE(old_.poll().ok());
    EXPECT_EQ(take(next_, [this] { EXPECT_TRUE(old_.poll().ok()); }), "1");
    EXPECT_FALSE(old_.handover.has_missed());
  }

  Container old_ = container("a");
  Container next_ = container("b");
};

TEST_F(HandedOverTest, SuccessorIsGoneOnceItsHeartbeatStandsStill) {
  EXPECT_EQ(
      abandoned_after(old_, [this] { EXPECT_TRUE(next_.handover.keep_heartbeat(true).ok()); }), 60);
  EXPECT_LE(abandoned_after(old_), 11);
}

TEST_F(HandedOverTest, SuccessorWithoutAHeartbeatIsGoneOnlyOnceItHasLeft) {
  EXPECT_EQ(
      abandoned_after(old_, [this] { EXPECT_TRUE(next_.handover.keep_heartbeat(false).ok()); }),
      60);
  EXPECT_TRUE(next_.handover.leave().ok());
  EXPECT_LE(abandoned_after(old_), 10);
}

TEST_F(HandedOverTest, SuccessorLivesAsLongAsAnyOfItsMembers) {
  Container second = container("b", "2");
  EXPECT_TRUE(second.poll().ok());
  EXPECT_EQ(abandoned_after(old_, [&] { EXPECT_TRUE(second.handover.keep_heartbeat(true).ok()); }),
            60);
  EXPECT_TRUE(second.handover.leave().ok());
  EXPECT_LE(abandoned_after(old_), 11);
}

TEST_F(HandedOverTest, ClusterTakesTheStorageBackUnlessItsSuccessorHasStoredABackup) {
  storage_.add("p/20200101000000_db", {7, "origin"});
  EXPECT_EQ(resume(
                old_, [] {}, backup::Origin{{3, "origin"}, backup::Version{3, "origin"}}),
            Handover::Resume::kByRestore);
  Container second = container("a", "2");
  EXPECT_TRUE(second.poll().ok());
  EXPECT_EQ(resume(
                old_, [] {}, backup::Origin{{7, "origin"}, backup::Version{9, "origin"}}),
            Handover::Resume::kWithData);
  EXPECT_EQ(abandoned_after(second), 0);
  Container restarted = container("a", "3");
  EXPECT_TRUE(restarted.poll().ok() && next_.poll().ok());
  EXPECT_EQ(restarted.refusal, "");
  EXPECT_TRUE(next_.handover.has_missed());
}

TEST_F(HandedOverTest, ClusterRestoresOnlyABackupThatContinuesIt) {
  storage_.add("p/20200101000000_db", {7, "b"});
  EXPECT_EQ(resume(old_), Handover::Resume::kNot) << "b has begun empty";
  EXPECT_TRUE(put_link(bucket_, {1, "b", "a", 5}).ok());
  EXPECT_EQ(resume(old_), Handover::Resume::kByRestore);
  EXPECT_EQ(storage_.objects["p/history/" + bucket_.prefix_of("handover") + "nodes/owner"],
            "b shop\n");
}

TEST_F(HandedOverTest, SuccessorThatOnlySeemedToBeGoneKeepsItsWrites) {
  const auto wake = [this] {
    storage_.add("p/20200101000000_db", {7, "b"});
    EXPECT_TRUE(put_link(bucket_, {1, "b", "a", 5}).ok() && next_.poll().ok());
  };
  EXPECT_EQ(resume(old_, wake), Handover::Resume::kByRestore);
}

TEST_F(HandoverTest, RenameNeedsReplacesEvenWithoutAnOwner) {
  storage_.add("p/20200101000000_db", {7, "a", {}, "old"});
  Container unaware = container("b");
  Container renamed(bucket_, clock_, {"c", "1", "shop", {"old"}});
  EXPECT_THAT(take(unaware), HasSubstr(R"("replaces": "old")"));
  EXPECT_EQ(take(renamed), "0");
}

TEST_F(HandedOverTest, OutageDoesNotMakeTheSuccessorGone) {
  EXPECT_TRUE(old_.poll().ok());
  storage_.failure = {Code::kUnavailable, "away"};
  EXPECT_EQ(abandoned_after(old_), 60);
  storage_.failure = {};
  EXPECT_EQ(abandoned_after(old_), 10);
}

TEST_F(HandedOverTest, NodeWatchesTheLatestOwner) {
  Container third = container("c");
  EXPECT_EQ(take(third, [this] { EXPECT_TRUE(next_.poll().ok()); }), "1");
  EXPECT_EQ(abandoned_after(old_, [&] { EXPECT_TRUE(third.handover.keep_heartbeat(true).ok()); }),
            60);
  EXPECT_EQ(storage_.objects.size(), 3) << "the owner, its marker and its heartbeat";
}

TEST_F(HandoverTest, PausedNodeLearnsThatItHasMissedTheHandover) {
  Container polls = container("a", "1");
  Container stops = container("a", "2");
  Container drains = container("a", "3");
  Container next = container("b");
  EXPECT_TRUE(polls.poll().ok() && stops.poll().ok() && drains.poll().ok());
  EXPECT_EQ(take(next), "10");
  drains.of_archive = {Code::kDeadline, "queued"};
  EXPECT_TRUE(polls.poll().ok() && stops.handover.leave().ok() && !drains.poll().ok());
  for (const Container* each : {&polls, &stops, &drains}) EXPECT_TRUE(each->handover.has_missed());
}

TEST_F(HandoverTest, NodeThatCouldStoreNoMarkerHasMissedTheHandover) {
  Container old = container("a");
  Container next = container("b");
  storage_.failure = {Code::kUnavailable, "away"};
  EXPECT_FALSE(old.poll().ok());
  storage_.failure = {};
  EXPECT_EQ(take(next), "0");
  EXPECT_TRUE(old.poll().ok());
  EXPECT_TRUE(old.handover.has_missed());
}

TEST_F(HandoverTest, AnotherDatabaseChangesNothing) {
  Container production = container("a");
  Container staging(bucket_, clock_, {"b", "1", "staging"});
  EXPECT_TRUE(production.poll().ok());
  const auto before = storage_.objects;
  EXPECT_THAT(take(staging), HasSubstr(R"("staging", but the storage is that of "shop")"));
  EXPECT_EQ(storage_.objects, before);
}

}  // namespace
}  // namespace rqlite::archive
