#include "cluster/membership/members_service.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <string>

#include "membership/members_service_fixture.h"

namespace rqlite::membership {
namespace {

using namespace std::chrono_literals;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::StartsWith;
using ::testing::StrEq;

// Learners become voters.

TEST_F(MembersServiceTest, FailedPromotionIsRetried) {
  membership_log_.add(kNew, "nine", kNowhere, false);
  membership_log_.match(kNew, 10);
  membership_log_.answer({{Code::kUnknown, "leadership lost"}});
  look();
  EXPECT_EQ(counters_.joins, 0U);
  look();
  EXPECT_EQ(counters_.joins, 1U);
  EXPECT_THAT(told(), SizeIs(2));
}

TEST_F(MembersServiceTest, NewLeaderChecksTwiceBeforePromotion) {
  membership_log_.lead(kThird);
  look();
  membership_log_.add(kNew, "nine", kNowhere, false);
  membership_log_.match(kNew, 10);
  look();
  EXPECT_THAT(told(), IsEmpty());
  membership_log_.lead(kSelf);
  look();
  membership_log_.lead(kThird);
  look();
  membership_log_.lead(kSelf);
  look();
  EXPECT_THAT(told(), IsEmpty());
  look();
  EXPECT_THAT(told(), ElementsAre(StartsWith("voter 9")));
}

TEST_F(MembersServiceTest, NoCheckIsMadeIfAllMembersAreSettled) {
  membership_log_.add(kNew, "nine", kNowhere, false, false);
  membership_log_.match(kNew, 10);
  look();
  look();
  const int asked = membership_log_.asked_for_matches();
  EXPECT_GT(asked, 0);
  for (int i = 0; i < 3; i++) look();
  EXPECT_EQ(membership_log_.asked_for_matches(), asked);
}

TEST_F(MembersServiceTest, NextLeaderChecksReadOnlyNodesAgain) {
  membership_log_.add(kNew, "nine", "127.0.0.1:4", false, false);
  membership_log_.match(kNew, 10);
  look();
  look();
  const peer::JoinRequest again{{kNew, "nine"}, "127.0.0.1:4", false, "mine"};
  EXPECT_EQ(join(again), "member");
  membership_log_.lead(kThird);
  look();
  membership_log_.lead(kSelf);
  EXPECT_EQ(join(again), "catching up");
}

TEST_F(MembersServiceTest, CallbackRunsAtEachCheck) {
  std::atomic<int> looks = 0;
  options_.on_look = [&] { looks++; };
  look();
  EXPECT_EQ(looks, 2);  // the first one at the start
  membership_log_.lead(kThird);
  look();
  EXPECT_EQ(looks, 3);
  service().stop();
}

// The cluster's level.

TEST_F(MembersServiceTest, TheLevelRisesWhenAllMembersSupportIt) {
  const LiveNode second(kSecond, 0, 9);
  const LiveNode third(kThird, 0, 10);
  membership_log_.add(kSecond, "two", second.address());
  membership_log_.add(kThird, "three", third.address());
  membership_log_.support(9);
  service();
  membership_log_.await_told(1);
  EXPECT_THAT(told(), ElementsAre("level 9"));
}

TEST_F(MembersServiceTest, LevelOfAnOlderReleaseRisesAtOnceThoughMembersAreAbsent) {
  membership_log_.raise_level(5);
  (void)told();
  service();
  membership_log_.await_told(3);
  EXPECT_THAT(told(), ElementsAre("level 6", "level 7", "level 8"));
}

TEST_F(MembersServiceTest, MemberOfEarlierReleaseKeepsLevel) {
  LiveNode second(kSecond, 0, 9);
  LiveNode third(kThird, 0, 8);
  membership_log_.add(kSecond, "two", second.address());
  membership_log_.add(kThird, "three", third.address());
  membership_log_.support(9);
  service();
  while (second.asked() < 2 || third.asked() < 2) look();
  EXPECT_THAT(told(), IsEmpty());
}

TEST_F(MembersServiceTest, NodeWithoutSupportForLevelCannotJoin) {
  membership_log_.raise_level(9);
  (void)told();
  membership_log_.support(9);
  peer::JoinRequest early = request(kNowhere);
  early.identity.release = {8, 1, {}};
  EXPECT_THAT(
      join(early),
      StartsWith("refused: this cluster has level 9, and the other node's release supports 8"));
  EXPECT_THAT(told(), IsEmpty());
}

TEST_F(MembersServiceTest, NodeWithOtherSqliteVersionCannotJoin) {
  peer::JoinRequest other = request(kNowhere);
  other.identity.release = {.level = command::kLevelServed, .sqlite = "3.40.1"};
  EXPECT_THAT(join(other), HasSubstr("the other node 3.40.1: all members need the same"));
  EXPECT_THAT(told(), IsEmpty());
}

// A leader that has moved.

TEST_F(MembersServiceTest, OnlyVoterPublishesNewAddressBeforeJoin) {
  membership_log_.forget(kSecond);
  membership_log_.forget(kThird);
  options_.node_id = "uno";
  options_.raft_address = "127.0.0.1:5";
  const LiveNode node(kNew);
  EXPECT_EQ(join(request(node.address())), "catching up");
  EXPECT_THAT(told(), ElementsAre("voter 1 uno 127.0.0.1:5", "learner 9 nine " + node.address()));
  look();
  EXPECT_THAT(told(), IsEmpty());
}

TEST_F(MembersServiceTest, OnlyVoterPublishesNewAddress) {
  membership_log_.forget(kSecond);
  membership_log_.add(kThird, "three", kNowhere, false, false);
  options_.node_id = "one";
  options_.raft_address = "127.0.0.1:5";
  look();
  EXPECT_THAT(told(), ElementsAre("voter 1 one 127.0.0.1:5"));
}

TEST_F(MembersServiceTest, OnlyVoterCannotTakeNodeIdOfOtherMember) {
  membership_log_.forget(kSecond);
  membership_log_.add(kThird, "three", kNowhere, false, false);
  options_.node_id = "three";
  options_.raft_address = "127.0.0.1:5";
  EXPECT_EQ(join(request(kNowhere)), "refused: node ID three is in use by another node");
  look();
  EXPECT_THAT(told(), IsEmpty());
}

TEST_F(MembersServiceTest, LeaderWithOtherVotersMustJoinAtNewAddress) {
  options_.node_id = "one";
  options_.raft_address = "127.0.0.1:5";
  look();
  EXPECT_THAT(told(), IsEmpty());
}

// Entries that a new leader has not applied yet.

TEST_F(MembersServiceTest, NewLeaderAppliesEarlierChangesFirst) {
  membership_log_.begin_term(raft::Term(2));
  membership_log_.on_applied(
      [this]() REQUIRES(membership_log_.mutex_) { membership_log_.apply_add(kNew, "nine"); });
  EXPECT_EQ(remove("nine"), "ok");
  EXPECT_THAT(told(), ElementsAre("confirm", "applied 50", "remove 9", "barrier"));
  EXPECT_EQ(remove("three"), "ok");
  EXPECT_THAT(told(), ElementsAre("remove 3", "barrier"));  // in the same term
}

// After the response, the node may be switched off, and its vote is gone.
TEST_F(MembersServiceTest, RemovalEndsWhenMajorityKnowsOfIt) {
  membership_log_.end_barriers_with({Code::kUnknown, "leadership lost while committing log"});
  EXPECT_EQ(remove("three"), "unknown: leadership lost while committing log");
  EXPECT_THAT(told(), ElementsAre("remove 3", "barrier"));
  EXPECT_EQ(remove("three"), "unknown: leadership lost while committing log");
  membership_log_.end_barriers_with({});
  EXPECT_EQ(remove("three"), "ok");
  EXPECT_THAT(told(), ElementsAre("barrier", "barrier"));
}

TEST_F(MembersServiceTest, LeaderWithoutMajorityChangesNothing) {
  membership_log_.begin_term(raft::Term(2));
  membership_log_.confirmed({Code::kNotLeader, "not leader"});
  EXPECT_EQ(remove("three"), "not leader: not leader");
  const LiveNode node(kNew);
  EXPECT_EQ(join(request(node.address())), "not leader: ");
  EXPECT_THAT(told(), Each(StrEq("confirm")));
}

// Handing over leadership.

TEST_F(MembersServiceTest, TransfersLeadershipToNamedMember) {
  membership_log_.match(kThird, 10);
  EXPECT_EQ(hand_over("two"), "ok");
  EXPECT_THAT(told(), ElementsAre("transfer to 2"));
}

TEST_F(MembersServiceTest, TransfersLeadershipToMostAdvancedVoter) {
  membership_log_.add(kNew, "nine", kNowhere, false, false);
  membership_log_.match(kSelf, 20);
  membership_log_.match(kNew, 20);
  membership_log_.match(kSecond, 10);
  membership_log_.match(kThird, 9);
  EXPECT_EQ(hand_over(""), "ok");
  EXPECT_THAT(told(), ElementsAre("transfer to 2"));
}

TEST_F(MembersServiceTest, OnlyAnotherVoterCanLead) {
  membership_log_.add(kNew, "nine", kNowhere, false);
  EXPECT_EQ(hand_over("nobody"), "invalid: node not found in cluster");
  EXPECT_EQ(hand_over("one"), "invalid: cannot step down to the current Leader");
  EXPECT_EQ(hand_over("nine"), "invalid: cannot step down to a non-voting node");
  membership_log_.forget(kSecond);
  membership_log_.forget(kThird);
  EXPECT_EQ(hand_over(""), "invalid: cannot find peer");
  EXPECT_THAT(told(), IsEmpty());
}

TEST_F(MembersServiceTest, OnlyLeaderTransfersLeadership) {
  membership_log_.lead(kThird);
  EXPECT_EQ(hand_over("two"), "not leader: not leader");
  membership_log_.lead(kNobody);
  EXPECT_EQ(hand_over(""), "no leader: leader not found");
}

TEST_F(MembersServiceTest, SecondLeadershipTransferIsRefused) {
  membership_log_.transferring();
  EXPECT_EQ(hand_over("two"), "unavailable: leadership transfer in progress");
  EXPECT_THAT(told(), IsEmpty());
}

TEST_F(MembersServiceTest, ElectionOfOtherNodeIsReported) {
  membership_log_.elect_instead(kThird);
  EXPECT_EQ(hand_over("two"), "unavailable: another node became the leader");
}

TEST_F(MembersServiceTest, TransferWaitsForElection) {
  membership_log_.elect_instead(kNobody);
  std::future<std::string> handed = ask_to_hand_over("two");
  sleep_over(kPoll);
  clock_.await_sleeper(clock_.now() + kPoll);
  membership_log_.lead(kSecond);
  clock_.advance(kPoll);
  EXPECT_EQ(handed.get(), "ok");
}

TEST_F(MembersServiceTest, WaitForElectionIsLimited) {
  membership_log_.elect_instead(kNobody);
  std::future<std::string> handed = ask_to_hand_over("two");
  sleep_over(kPoll, options_.transfer_timeout - 1ns);
  sleep_over(kPoll);
  EXPECT_EQ(handed.get(), "deadline: leadership transfer timeout");
}

// Stopping.

TEST_F(MembersServiceTest, StopRefusesWaitingRequests) {
  membership_log_.hold();
  std::future<std::string> removed = ask_to_remove("two");
  membership_log_.await_told(1);
  std::future<std::string> joined = ask_to_join(request(kNowhere));
  std::future<std::string> handed = ask_to_hand_over("");
  service().stop();
  EXPECT_EQ(removed.get(), "unavailable: shutting down");
  EXPECT_EQ(joined.get(), "refused: shutting down");
  EXPECT_EQ(handed.get(), "unavailable: shutting down");
  membership_log_.answer_late();
}

TEST_F(MembersServiceTest, StopCancelsWaitForMajority) {
  peer::JoinRequest wish = request(kNowhere);
  wish.cluster_id = "mine";
  membership_log_.hold();
  std::future<std::string> joined = ask_to_join(wish);
  membership_log_.await_told(1);
  service().stop();
  EXPECT_EQ(joined.get(), "not leader: ");
  membership_log_.answer_late();
}

TEST_F(MembersServiceTest, StopCancelsWaitForOtherChange) {
  membership_log_.answer({{Code::kUnavailable, "another change is under way"}});
  std::future<std::string> removed = ask_to_remove("two");
  clock_.await_sleeper(clock_.now() + kRetry);
  service().stop();
  EXPECT_EQ(removed.get(), "unavailable: shutting down");
}

TEST_F(MembersServiceTest, StopCancelsWaitForElection) {
  membership_log_.elect_instead(kNobody);
  std::future<std::string> handed = ask_to_hand_over("two");
  clock_.await_sleeper(clock_.now() + kPoll);
  service().stop();
  EXPECT_EQ(handed.get(), "unavailable: shutting down");
}

TEST_F(MembersServiceTest, StopCancelsRunningCheck) {
  membership_log_.add(kNew, "nine", kNowhere, false);
  membership_log_.hold();
  service();
  sleep_over(kLook);
  membership_log_.await_matches();
  service().stop();
  EXPECT_THAT(told(), IsEmpty());
}

TEST_F(MembersServiceTest, RequestsAfterStopAreRefused) {
  service().stop();
  EXPECT_EQ(remove("two"), "unavailable: shutting down");
  EXPECT_EQ(join(request(kNowhere)), "refused: shutting down");
  EXPECT_THAT(told(), IsEmpty());
}

}  // namespace
}  // namespace rqlite::membership
