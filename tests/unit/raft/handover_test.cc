#include "storage/raft/handover.h"

#include <gtest/gtest.h>

#include <set>

namespace rqlite::raft {
namespace {

const RaftId kSelf(1);
const RaftId kSecond(2);
const RaftId kThird(3);
const RaftId kFourth(4);
const RaftId kFifth(5);
const RaftId kLearner(6);

// Three voters and a learner, all heard from just now. Each is asked at most once in 10 ticks.
class HandoverTest : public testing::Test {
 protected:
  HandoverTest() { hear_all(); }

  void hear_all() {
    for (const RaftId each : {kSecond, kThird, kLearner}) handover_.heard(each, true);
  }
  void pass(int ticks) {
    for (int i = 0; i < ticks; i++) handover_.tick();
  }
  std::optional<RaftId> next() {
    return handover_.next(kSelf, members_, [this](RaftId id) { return !behind_.contains(id); });
  }

  Members members_{{kSelf, kSecond, kThird}, {kLearner}};
  std::set<RaftId> behind_;
  Handover handover_{10};
};

TEST_F(HandoverTest, AllVotersAreAskedInTurn) {
  EXPECT_EQ(next(), kSecond);
  EXPECT_EQ(next(), kThird);
  EXPECT_EQ(next(), std::nullopt);
}

TEST_F(HandoverTest, MajorityIsFullIfItNeedsAVoterWithoutRoom) {
  handover_.heard(kLearner, false);
  handover_.heard(kSecond, false);
  EXPECT_FALSE(handover_.is_majority_full(kSelf, members_));
  handover_.heard(kThird, false);
  EXPECT_TRUE(handover_.is_majority_full(kSelf, members_));
  pass(10);
  EXPECT_FALSE(handover_.is_majority_full(kSelf, members_));
  handover_.heard(kSecond, false);
  EXPECT_TRUE(handover_.is_majority_full(kSelf, members_));
}

TEST_F(HandoverTest, MajorityHasTheFreeSpaceOfTheVotersThatItNeeds) {
  const auto free_bytes = [this] { return handover_.majority_free_bytes(kSelf, members_); };
  pass(10);
  handover_.heard(kLearner, true, 99);
  EXPECT_EQ(free_bytes(), UINT64_MAX);
  handover_.heard(kSecond, false, 10);
  EXPECT_EQ(free_bytes(), 10U);
  handover_.heard(kThird, true, 20);
  EXPECT_EQ(free_bytes(), 20U);
  pass(10);
  handover_.heard(kSecond, true, 5);
  EXPECT_EQ(free_bytes(), 5U);
  handover_.heard(kThird, true);
  EXPECT_EQ(free_bytes(), UINT64_MAX);
}

TEST_F(HandoverTest, AskedMemberIsNotAskedAgainForAWhile) {
  EXPECT_EQ(next(), kSecond);
  pass(3);
  EXPECT_EQ(next(), kThird);
  pass(6);
  hear_all();
  EXPECT_EQ(next(), std::nullopt);
  pass(1);
  EXPECT_EQ(next(), kSecond);
  EXPECT_EQ(next(), std::nullopt);
  pass(3);
  EXPECT_EQ(next(), kThird);
}

TEST_F(HandoverTest, MemberAskedLongestAgoIsNext) {
  behind_ = {kSecond};
  EXPECT_EQ(next(), kThird);
  pass(1);
  behind_ = {};
  EXPECT_EQ(next(), kSecond);
  pass(20);
  hear_all();
  EXPECT_EQ(next(), kThird);
}

TEST_F(HandoverTest, LaggingMemberIsNotAsked) {
  behind_ = {kSecond, kThird};
  EXPECT_EQ(next(), std::nullopt);
  behind_ = {kSecond};
  EXPECT_EQ(next(), kThird);
}

TEST_F(HandoverTest, SilentMemberIsNotAsked) {
  members_ = {{kSelf, kSecond, kThird, kFourth, kFifth}, {}};
  for (const RaftId each : {kFourth, kFifth}) handover_.heard(each, true);
  pass(6);
  for (const RaftId each : {kThird, kFourth, kFifth}) handover_.heard(each, true);
  EXPECT_EQ(next(), kThird);
}

TEST_F(HandoverTest, MemberWithFullDiskIsNotAsked) {
  members_ = {{kSelf, kSecond, kThird, kFourth, kFifth}, {}};
  for (const RaftId each : {kFourth, kFifth}) handover_.heard(each, true);
  handover_.heard(kSecond, false);
  EXPECT_EQ(next(), kThird);
}

TEST_F(HandoverTest, NobodyIsAskedWithoutWritableMajority) {
  handover_.heard(kThird, false);
  EXPECT_EQ(next(), std::nullopt);
  hear_all();
  pass(6);
  handover_.heard(kThird, true);
  EXPECT_EQ(next(), std::nullopt);
  handover_.heard(kSecond, true);
  EXPECT_EQ(next(), kSecond);
}

TEST_F(HandoverTest, LeaderOfTwoVotersAsksNobody) {
  members_ = {{kSelf, kSecond}, {kLearner}};
  EXPECT_EQ(next(), std::nullopt);
}

TEST_F(HandoverTest, RejoinedMemberIsTreatedAsNew) {
  EXPECT_EQ(next(), kSecond);
  members_ = {{kSelf, kThird, kLearner}, {}};
  EXPECT_EQ(next(), kThird);
  members_ = {{kSelf, kSecond, kThird}, {}};
  EXPECT_EQ(next(), std::nullopt);  // and was not heard from since
  handover_.heard(kSecond, true);
  EXPECT_EQ(next(), kSecond);
}

TEST_F(HandoverTest, OnlyVoterAsksNobody) {
  members_ = {{kSelf}, {kLearner}};
  EXPECT_EQ(next(), std::nullopt);
}

}  // namespace
}  // namespace rqlite::raft
