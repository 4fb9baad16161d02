#include <gtest/gtest.h>

#include "raft/leader_fixture.h"

namespace rqlite::raft {
namespace {

using Codes = std::vector<Code>;
using Type = PeerMessage::Type;

class DriverLeaderTest : public LeaderFixture {};

TEST_F(DriverLeaderTest, ALeadersMessagesDoNotWaitForItsDisk) {
  begin();
  transport.sent.clear();
  const std::uint64_t before = files.operations();
  (void)propose("x");
  ASSERT_TRUE(round().ok());
  ASSERT_EQ(transport.of(Type::kAppend).size(), 2u);
  EXPECT_EQ(transport.of(Type::kAppend).front().operations, before);
  EXPECT_GT(files.operations(), before);
}

TEST_F(DriverLeaderTest, ProposalsOfOneRoundShareMessage) {
  driver_options.message_bytes_max = 100;
  begin();
  transport.sent.clear();
  const auto first = propose(Bytes(40, 'a'));
  const auto second = propose(Bytes(40, 'b'));
  const auto third = propose(Bytes(40, 'c'));
  const auto large = propose(Bytes(400, 'd'));
  EXPECT_TRUE(transport.sent.empty());
  ASSERT_TRUE(round().ok());
  std::vector<std::size_t> entries;  // in the messages to one of the two
  for (const auto& each : transport.of(Type::kAppend)) {
    if (each.to == RaftId(2)) entries.push_back(each.message.entries.size());
  }
  EXPECT_EQ(entries, (std::vector<std::size_t>{2, 1, 1}));
  acknowledge(6);
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(first->index, Index(3));
  EXPECT_EQ(second->index, Index(4));
  EXPECT_EQ(third->index, Index(5));
  EXPECT_EQ(large->index, Index(6));
}

TEST_F(DriverLeaderTest, ProposalBesideTransferIsAccepted) {
  begin();
  const auto before = propose("x");
  driver->transfer(RaftId(2));
  const auto beside = propose("y");
  const std::size_t told = machine.statuses.size();
  ASSERT_TRUE(round().ok());
  ASSERT_EQ(machine.statuses.size(), told + 1);
  EXPECT_TRUE(machine.statuses.back().transferring);
  EXPECT_EQ(propose("z")->codes, Codes{Code::kUnavailable});
  acknowledge(4);
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(before->codes, Codes{Code::kOk});
  EXPECT_EQ(beside->codes, Codes{Code::kOk});
}

TEST_F(DriverLeaderTest, CollectedProposalsAreRefusedAfterLossOfLeadership) {
  begin();
  const auto proposal = propose("x");
  deliver(from(2, Type::kHeartbeat, term() + 1));
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(proposal->codes, Codes{Code::kNotLeader});
}

TEST_F(DriverLeaderTest, LossOfLeadershipMakesProposalsUnknownAndFailsReads) {
  begin();
  const auto proposal = propose("x");
  const auto reading = read();
  ASSERT_TRUE(round().ok());
  EXPECT_TRUE(proposal->codes.empty());
  deliver(from(2, Type::kHeartbeat, term() + 1));
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(proposal->codes, Codes{Code::kUnknown});
  EXPECT_EQ(reading->codes, Codes{Code::kNotLeader});
}

// The bound of -raft-commit-timeout: the leader tells followers when its caller asks for that, and
// again with the heartbeat of each tick.
TEST_F(DriverLeaderTest, FollowersHearWhatIsCommittedOnRequestAndWithEachHeartbeat) {
  begin();
  (void)propose("x");
  ASSERT_TRUE(round().ok());
  EXPECT_FALSE(driver->owes_update());
  acknowledge(3);
  transport.sent.clear();
  ASSERT_TRUE(round().ok());
  EXPECT_TRUE(transport.sent.empty());
  EXPECT_TRUE(driver->owes_update());
  driver->send_update();
  EXPECT_FALSE(driver->owes_update());
  ASSERT_TRUE(round().ok());
  ASSERT_EQ(transport.of(Type::kAppend).size(), 2u);
  for (const auto& each : transport.of(Type::kAppend)) EXPECT_EQ(each.message.commit, Index(3));
  // Assume that these were lost.
  transport.sent.clear();
  driver->tick();
  ASSERT_TRUE(round().ok());
  ASSERT_EQ(transport.of(Type::kHeartbeat).size(), 2u);
  for (const auto& each : transport.of(Type::kHeartbeat)) EXPECT_EQ(each.message.commit, Index(3));
}

TEST_F(DriverLeaderTest, HeartbeatTellsAFollowerThatLacksEntriesWhatIsCommitted) {
  begin();
  (void)propose("x");
  ASSERT_TRUE(round().ok());
  PeerMessage stored = from(2, Type::kAppendResponse, term());
  stored.index = Index(3);
  deliver(stored);
  transport.sent.clear();
  driver->tick();
  ASSERT_TRUE(round().ok());
  ASSERT_EQ(transport.of(Type::kHeartbeat).size(), 2u);
  for (const auto& each : transport.of(Type::kHeartbeat)) {
    EXPECT_EQ(each.message.commit, Index(each.to == RaftId(2) ? 3 : 2));
    EXPECT_EQ(each.leader_commit, Index(3));
  }
}

TEST_F(DriverLeaderTest, TheNextEntryTellsWhatIsCommitted) {
  begin();
  (void)propose("x");
  ASSERT_TRUE(round().ok());
  acknowledge(3);
  ASSERT_TRUE(round().ok());
  transport.sent.clear();
  (void)propose("y");
  ASSERT_TRUE(round().ok());
  EXPECT_FALSE(driver->owes_update());
  ASSERT_EQ(transport.of(Type::kAppend).size(), 2u);
  for (const auto& each : transport.of(Type::kAppend)) EXPECT_EQ(each.message.commit, Index(3));
}

// The next leader still commits it.
TEST_F(DriverLeaderTest, AProposalOfUnknownFateMayStillBeApplied) {
  begin();
  const std::uint64_t old_term = term();
  const auto proposal = propose("x");
  ASSERT_TRUE(round().ok());
  deliver(from(2, Type::kHeartbeat, old_term + 1));
  ASSERT_TRUE(round().ok());
  deliver_entries(2, old_term + 1, 4, 1, old_term, 4);
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(proposal->codes, Codes{Code::kUnknown});
  ASSERT_GE(machine.handed.size(), 2u);
  EXPECT_EQ(machine.handed[1].data, "x");
  EXPECT_FALSE(machine.handed[1].with_proposal);
}

// Once per lease the leader checks whether it has heard from a majority since the last check.
TEST_F(DriverLeaderTest, ALeaderThatReachesNoMajorityStepsDownWithinTwoLeases) {
  core_options.lease_ticks = 5;
  begin();
  const auto proposal = propose("x");
  int ticks = 0;
  while (driver->status().role == Role::kLeader && ticks < 100) {
    driver->tick();
    ASSERT_TRUE(round().ok());
    ticks++;
  }
  EXPECT_GE(ticks, 5);
  EXPECT_LE(ticks, 10);
  EXPECT_EQ(driver->status().leader, RaftId());
  EXPECT_EQ(proposal->codes, Codes{Code::kUnknown});
}

TEST_F(DriverLeaderTest, OneFollowerOfTwoIsEnoughForTheLease) {
  core_options.lease_ticks = 5;
  begin();
  for (int i = 0; i < 50; i++) {
    driver->tick();
    deliver(from(2, Type::kHeartbeatResponse, term()));
    ASSERT_TRUE(round().ok());
  }
  EXPECT_EQ(driver->status().role, Role::kLeader);
}

TEST_F(DriverLeaderTest, RefusesWritesAndServesReadsDuringTransfer) {
  begin();
  driver->transfer(RaftId(2));
  ASSERT_TRUE(round().ok());
  transport.sent.clear();
  EXPECT_EQ(propose("x")->codes, Codes{Code::kUnavailable});
  const auto reading = read();
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(reading->codes, Codes{});  // not before a majority confirms its leadership
  PeerMessage confirmed = from(3, Type::kHeartbeatResponse, term());
  confirmed.context = transport.of(Type::kHeartbeat).back().message.context;
  deliver(confirmed);
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(reading->codes, Codes{Code::kOk});
}

// Members answer but store nothing, as with full disks.
TEST_F(DriverLeaderTest, ProposalsFailIfMajorityStoresNothing) {
  std::vector<bool> said;
  driver_options.patience_ticks = 20;
  driver_options.on_stuck = [&](bool is_stuck) { said.push_back(is_stuck); };
  begin();
  const auto tick = [this](int count) {
    for (int i = 0; i < count; i++) {
      driver->tick();
      deliver(from(2, Type::kHeartbeatResponse, term()));
      ASSERT_TRUE(round().ok());
    }
  };
  tick(50);  // nothing needs to be stored
  EXPECT_FALSE(driver->is_stuck());
  const auto first = propose("a");
  ASSERT_TRUE(round().ok());
  tick(15);
  const auto second = propose("b");
  ASSERT_TRUE(round().ok());
  EXPECT_TRUE(first->codes.empty());
  tick(10);
  EXPECT_TRUE(driver->is_stuck());
  EXPECT_EQ(first->codes, Codes{Code::kUnknown});
  EXPECT_EQ(second->codes, Codes{Code::kUnknown});
  EXPECT_EQ(propose("never")->codes, Codes{Code::kUnavailable});
  EXPECT_EQ(driver->status().role, Role::kLeader);
  acknowledge(4);
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(machine.data(), "a b");
  tick(1);
  EXPECT_FALSE(driver->is_stuck());
  EXPECT_EQ(said, (std::vector<bool>{true, false}));
  const auto third = propose("c");
  ASSERT_TRUE(round().ok());
  acknowledge(5);
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(third->codes, Codes{Code::kOk});
  EXPECT_EQ(first->codes, Codes{Code::kUnknown});
}

TEST_F(DriverLeaderTest, ProposalsWaitWhileMajorityMakesProgress) {
  driver_options.patience_ticks = 20;
  begin();
  const auto last = [&] {
    std::shared_ptr<Outcome> outcome;
    for (int i = 0; i < 10; i++) outcome = propose("x");
    return outcome;
  }();
  ASSERT_TRUE(round().ok());
  for (std::uint64_t index = 3; index < 12; index++) {
    for (int i = 0; i < 15; i++) {
      driver->tick();
      deliver(from(2, Type::kHeartbeatResponse, term()));
      ASSERT_TRUE(round().ok());
    }
    acknowledge(index);
    ASSERT_TRUE(round().ok());
  }
  EXPECT_TRUE(last->codes.empty());
  EXPECT_FALSE(driver->is_stuck());
}

}  // namespace
}  // namespace rqlite::raft
