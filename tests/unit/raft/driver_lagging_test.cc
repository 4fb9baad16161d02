#include <gtest/gtest.h>

#include <deque>

#include "raft/leader_fixture.h"

namespace rqlite::raft {
namespace {

using Codes = std::vector<Code>;
using Type = PeerMessage::Type;

// A leader whose followers lack entries.
class LaggingFollowerTest : public LeaderFixture {};

TEST_F(LaggingFollowerTest, MemberThatNeedsReleasedEntriesGetsSnapshotThatIncludesIt) {
  begin();
  for (int i = 0; i < 5; i++) (void)propose("x");
  ASSERT_TRUE(round().ok());
  const auto joined = propose_change(ChangeKind::kAddLearner, 9);
  ASSERT_TRUE(round().ok());
  acknowledge(8);
  ASSERT_TRUE(round().ok());
  ASSERT_EQ(joined->codes, Codes{Code::kOk});
  snapshot_at(7, 7);
  ASSERT_TRUE(round().ok());
  // The new member has nothing, and the snapshot does not include it.
  refuse(9, 0);
  ASSERT_TRUE(round().ok());
  EXPECT_TRUE(transport.of(Type::kSnapshot).empty());
  driver->tick();
  EXPECT_GT(machine.snapshots_wanted, 0);
  snapshot_at(8, 8);
  deliver(from(9, Type::kHeartbeatResponse, term()));
  ASSERT_TRUE(round().ok());
  ASSERT_EQ(transport.of(Type::kSnapshot).size(), 1u);
  EXPECT_EQ(transport.of(Type::kSnapshot).front().kind, MessageKind::kSnapshot);
}

// Only entries that the core no longer needs are released.
TEST_F(LaggingFollowerTest, SnapshotAheadOfReportedApplyReleasesNoNeededEntry) {
  core_options.tail_bytes_max = 1;
  core_options.message_bytes_max = 4000;
  begin();
  for (int i = 0; i < 60; i++) {
    (void)propose(Bytes(1000, 'x'));
    ASSERT_TRUE(round().ok());
  }
  applies = false;
  PeerMessage response = from(2, Type::kAppendResponse, term());
  response.index = driver->status().last;
  deliver(response);
  ASSERT_TRUE(round().ok());
  snapshot_at(60, 60);
  // The third member is far behind and gets the entries that it lacks.
  refuse(3, 10);
  transport.sent.clear();
  ASSERT_TRUE(round().ok());
  ASSERT_FALSE(transport.of(Type::kAppend).empty());
  EXPECT_EQ(transport.of(Type::kAppend).front().message.entries.front().index, Index(3));
}

// Its network may be slow, and messages in flight use memory.
TEST_F(LaggingFollowerTest, AFollowerThatIsFarBehindIsSentNoMoreThanItTakes) {
  constexpr std::uint64_t kInFlightMax = 20'000;
  core_options.tail_bytes_max = 10'000;
  core_options.message_bytes_max = 4000;
  core_options.inflight_bytes_max = kInFlightMax;
  begin();
  PeerMessage of_second = from(2, Type::kAppendResponse, term());
  for (int i = 0; i < 100; i++) {
    (void)propose(Bytes(1000, 'x'));
    of_second.index = driver->status().last;
    deliver(of_second);
    ASSERT_TRUE(round().ok());
  }
  refuse(3, 2);
  transport.sent.clear();
  std::deque<PeerMessage> on_their_way;
  std::uint64_t bytes = 0;
  PeerMessage answer = from(3, Type::kAppendResponse, term());
  while (answer.index < driver->status().last) {
    ASSERT_TRUE(round().ok());
    for (const auto& each : transport.of(Type::kAppend)) {
      if (each.to != RaftId(3) || each.message.entries.empty()) continue;
      on_their_way.push_back(each.message);
      bytes += 1000 * each.message.entries.size();
    }
    transport.sent.clear();
    EXPECT_LE(bytes, kInFlightMax + core_options.tail_bytes_max);
    ASSERT_FALSE(on_their_way.empty()) << answer.index.value();
    bytes -= 1000 * on_their_way.front().entries.size();
    answer.index = on_their_way.front().entries.back().index;
    on_their_way.pop_front();
    deliver(answer);
  }
}

TEST_F(LaggingFollowerTest, TheLogStaysForMembersThatAreBehind) {
  begin();
  for (int i = 0; i < 20; i++) (void)propose("x");
  ASSERT_TRUE(round().ok());
  const Driver::Retention none{.entries = 0};
  // All that is known of the others is that they have the first entry of this term.
  EXPECT_EQ(driver->releasable(Index(20), none), Index(2));
  acknowledge(15);
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(driver->releasable(Index(20), none), Index(15));
  EXPECT_EQ(driver->releasable(Index(20), {.entries = 8}), Index(12));
  EXPECT_EQ(driver->releasable(Index(20), {.entries = 100}), Index(1));
  EXPECT_EQ(driver->releasable(Index(10), none), Index(10));

  // A member that was sent a snapshot continues from there until it reports its progress.
  driver->keep_after(RaftId(3), Index(9));
  EXPECT_EQ(driver->releasable(Index(20), none), Index(9));
  snapshot_at(9, 5);
  EXPECT_EQ(driver->releasable(Index(20), none), Index(15));
}

TEST_F(LaggingFollowerTest, TheLogStaysForALearnerThatIsBehind) {
  learners = {4};
  begin();
  for (int i = 0; i < 20; i++) (void)propose("x");
  ASSERT_TRUE(round().ok());
  acknowledge(20);
  PeerMessage of_learner = from(4, Type::kAppendResponse, term());
  of_learner.index = Index(7);
  deliver(of_learner);
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(driver->releasable(Index(20), {.entries = 0}), Index(7));
}

// Otherwise it might need another snapshot as soon as it has installed a slow one.
TEST_F(LaggingFollowerTest, TheLogStaysForAMemberUntilItHasCaughtUpWithASnapshot) {
  begin();
  for (int i = 0; i < 60; i++) {
    (void)propose(Bytes(1000, 'x'));
    ASSERT_TRUE(round().ok());
  }
  const Index last = driver->status().last;
  const std::uint64_t segment = log_options.segment_bytes;
  const Driver::Retention retention{.bytes = segment, .catch_up_bytes = 100 * segment};
  driver->keep_after(RaftId(3), Index(10));
  EXPECT_EQ(driver->releasable(last, retention), Index(10));
  acknowledge(12);
  EXPECT_EQ(driver->releasable(last, retention), Index(10));
  EXPECT_EQ(driver->releasable(last, retention), Index(12));
  EXPECT_GT(driver->releasable(last, {.bytes = segment, .catch_up_bytes = segment}), Index(12));
  acknowledge(last.value());
  (void)driver->releasable(last, retention);
  EXPECT_EQ(driver->releasable(last, retention), last);
}

TEST_F(LaggingFollowerTest, MembersThatAreTooFarBehindHaveToTakeASnapshot) {
  begin();
  acknowledge(4);
  for (int i = 0; i < 60; i++) {
    (void)propose(Bytes(1000, 'x'));
    ASSERT_TRUE(round().ok());
  }
  const std::uint64_t segment = log_options.segment_bytes;
  const Index last = driver->status().last;
  EXPECT_EQ(driver->releasable(last, {.entries = 0, .bytes = segment * 100}), Index(4));
  const Index of_two = driver->releasable(last, {.entries = 0, .bytes = segment * 2});
  EXPECT_GT(of_two, Index(30));
  EXPECT_LT(of_two, last);
  EXPECT_EQ(driver->releasable(last, {.entries = 0, .bytes = 0}), of_two);
}

}  // namespace
}  // namespace rqlite::raft
