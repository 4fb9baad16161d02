#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <future>
#include <string>

#include "membership/members_service_fixture.h"

namespace rqlite::membership {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// Removing a member.

TEST_F(MembersServiceTest, RemovesAMemberByItsName) {
  EXPECT_EQ(remove("three"), "ok");
  EXPECT_THAT(told(), ElementsAre("remove 3", "barrier"));
}

TEST_F(MembersServiceTest, RemovalOfUnknownNodeSucceeds) {
  EXPECT_EQ(remove("nobody"), "ok");
  EXPECT_THAT(told(), ElementsAre("barrier"));
}

TEST_F(MembersServiceTest, OnlyTheLeaderRemoves) {
  membership_log_.lead(kThird);
  EXPECT_EQ(remove("two"), "not leader: not leader");
  membership_log_.lead(kNobody);
  EXPECT_EQ(remove("two"), "no leader: leader not found");
  EXPECT_THAT(told(), IsEmpty());
}

TEST_F(MembersServiceTest, OnlyVoterCannotBeRemoved) {
  membership_log_.forget(kThird);
  membership_log_.add(kSecond, "two", kNowhere, false, false);
  EXPECT_EQ(remove("one"), "invalid: need at least one voter in configuration: {[]}");
  EXPECT_THAT(told(), IsEmpty());
  EXPECT_EQ(remove("two"), "ok");
}

TEST_F(MembersServiceTest, UncommittedRemovalIsReported) {
  membership_log_.answer({{Code::kUnknown, "leadership lost"}});
  EXPECT_EQ(remove("two"), "unknown: leadership lost");
}

TEST_F(MembersServiceTest, RemovedLeaderTransfersLeadershipToMostAdvancedVoter) {
  membership_log_.match(kSecond, 9);
  membership_log_.match(kThird, 10);
  EXPECT_EQ(remove("one"), "not leader: not leader");
  EXPECT_THAT(told(), ElementsAre("leaves", "transfer to 3"));
}

TEST_F(MembersServiceTest, LeaderWithoutSuccessorIsNotRemoved) {
  membership_log_.elect_instead(kSelf);
  std::future<std::string> removed = ask_to_remove("one");
  sleep_over(kPoll, options_.transfer_timeout);
  sleep_over(kPoll, options_.transfer_timeout);
  EXPECT_EQ(removed.get(), "deadline: leadership transfer timeout");
}

TEST_F(MembersServiceTest, NextVoterIsTriedIfTheMostAdvancedOneDoesNotTakeOver) {
  membership_log_.match(kSecond, 9);
  membership_log_.match(kThird, 10);
  membership_log_.elect_instead(kSelf);
  std::future<std::string> removed = ask_to_remove("one");
  clock_.await_sleeper(clock_.now() + kPoll);
  membership_log_.elect_instead(kSecond);
  sleep_over(kPoll, options_.transfer_timeout);
  EXPECT_EQ(removed.get(), "not leader: not leader");
  EXPECT_THAT(told(), ElementsAre("leaves", "transfer to 3", "transfer to 2"));
}

// Removing silent members.

TEST_F(MembersServiceTest, SilentMemberIsRemovedAfterLeaderHasLedForTimeout) {
  options_.reap_voters_after = 10s;
  silent_for_[kSecond] = 1h;
  look_for(10s);
  EXPECT_THAT(told(), IsEmpty());
  look();
  EXPECT_THAT(told(), ElementsAre("remove 2"));
  EXPECT_EQ(counters_.reaped, 1U);
  look_for(11s);
  EXPECT_THAT(told(), IsEmpty());
}

TEST_F(MembersServiceTest, MemberHeardWithinTimeoutIsKept) {
  options_.reap_voters_after = 10s;
  silent_for_[kSecond] = 10s;
  silent_for_[kThird] = 10s + 1ns;
  look_for(11s);
  EXPECT_THAT(told(), ElementsAre("remove 3"));
}

TEST_F(MembersServiceTest, NewLeaderRestartsTimeout) {
  options_.reap_voters_after = 10s;
  silent_for_[kSecond] = 1h;
  look();
  look_for(9s);
  membership_log_.lead(kThird);
  look_for(11s);
  membership_log_.lead(kSelf);
  look();
  look_for(10s);
  EXPECT_THAT(told(), IsEmpty());
  look();
  EXPECT_THAT(told(), ElementsAre("remove 2"));
}

TEST_F(MembersServiceTest, ReelectedLeaderRestartsTimeout) {
  options_.reap_voters_after = 10s;
  silent_for_[kSecond] = 1h;
  look_for(9s);
  membership_log_.begin_term(raft::Term(2));
  look();
  look_for(10s);
  EXPECT_THAT(told(), ElementsAre("confirm", "applied 50"));
}

TEST_F(MembersServiceTest, SuspendedLeaderRestartsTimeout) {
  options_.reap_voters_after = 10s;
  silent_for_[kSecond] = 1h;
  silent_for_[kThird] = 1h;
  look_for(9s);
  look_after(1h);
  look_for(10s);
  EXPECT_THAT(told(), IsEmpty());
  look();
  EXPECT_THAT(told(), ElementsAre("remove 2"));
  look();
  EXPECT_THAT(told(), ElementsAre("remove 3"));
}

TEST_F(MembersServiceTest, RejoinedMemberHasFullTimeout) {
  const LiveNode node(kNew);
  options_.reap_voters_after = 10s;
  silent_for_[kNew] = 1h;  // not heard from yet
  look_for(60s);
  for (int i = 0; i < 2; i++) {
    EXPECT_EQ(join(request(node.address())), "catching up");
    look();
    look_for(10s);
    EXPECT_THAT(told(), ElementsAre("learner 9 nine " + node.address()));
    EXPECT_EQ(remove("nine"), "ok");
    EXPECT_THAT(told(), ElementsAre("remove 9", "barrier"));
  }
}

TEST_F(MembersServiceTest, ReadOnlyNodesHaveOwnTimeout) {
  options_.reap_readers_after = 10s;
  membership_log_.add(kThird, "three", kNowhere, false, false);
  silent_for_[kSecond] = 1h;
  silent_for_[kThird] = 1h;
  look_for(11s);
  EXPECT_THAT(told(), ElementsAre("remove 3"));
}

TEST_F(MembersServiceTest, FutureVoterHasTimeoutOfVoters) {
  options_.reap_voters_after = 10s;
  membership_log_.add(kThird, "three", kNowhere, false, true);
  silent_for_[kThird] = 1h;
  look_for(11s);
  EXPECT_THAT(told(), ElementsAre("remove 3"));
}

TEST_F(MembersServiceTest, NoMemberIsRemovedWithoutTimeout) {
  silent_for_[kSecond] = 1h;
  look_for(11s);
  EXPECT_THAT(told(), IsEmpty());
}

TEST_F(MembersServiceTest, LeaderDoesNotRemoveItself) {
  options_.reap_voters_after = 10s;
  silent_for_[kSelf] = 1h;
  look_for(11s);
  EXPECT_THAT(told(), IsEmpty());
}

TEST_F(MembersServiceTest, FailedRemovalIsCountedAndRetried) {
  options_.reap_voters_after = 10s;
  silent_for_[kSecond] = 1h;
  membership_log_.answer({{Code::kUnknown, "leadership lost"}});
  look_for(10s);
  look();
  EXPECT_EQ(counters_.failed_reaps, 1U);
  EXPECT_EQ(counters_.reaped, 0U);
  look();
  EXPECT_EQ(counters_.reaped, 1U);
}

// Other changes are in progress, or members are missing.

TEST_F(MembersServiceTest, ChangeWaitsForOtherChange) {
  membership_log_.answer({{Code::kUnavailable, "another change is under way"},
                          {Code::kUnavailable, "another change is under way"}});
  std::future<std::string> removed = ask_to_remove("two");
  sleep_over(kRetry);
  sleep_over(kRetry);
  EXPECT_EQ(removed.get(), "ok");
  EXPECT_THAT(told(), ElementsAre("remove 2", "remove 2", "remove 2", "barrier"));
}

TEST_F(MembersServiceTest, WaitForOtherChangeIsLimited) {
  membership_log_.answer(
      std::deque<Status>(3, {Code::kUnavailable, "another change is under way"}));
  std::future<std::string> removed = ask_to_remove("two");
  sleep_over(kRetry, options_.change_timeout - 1ns);
  sleep_over(kRetry);
  EXPECT_EQ(removed.get(), "unavailable: another change is under way");
  EXPECT_THAT(told(), SizeIs(3));
}

TEST_F(MembersServiceTest, ChangeThatWaitsTooLongForAWriteIsWithdrawn) {
  membership_log_.begin_long_write();
  std::future<std::string> removed = ask_to_remove("two");
  sleep_over(options_.change_timeout);
  EXPECT_EQ(removed.get(), "unavailable: a long write runs: try again when it has ended");
}

TEST_F(MembersServiceTest, WaitForMajorityIsLimited) {
  membership_log_.hold();
  std::future<std::string> removed = ask_to_remove("two");
  sleep_over(options_.change_timeout);
  EXPECT_EQ(removed.get(), "deadline: the change of members takes too long: is there a majority?");
  membership_log_.answer_late();
}

}  // namespace
}  // namespace rqlite::membership
