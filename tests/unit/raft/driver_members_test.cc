#include <gtest/gtest.h>

#include <algorithm>

#include "common/base/random.h"
#include "raft/driver_fixture.h"
#include "storage/raft/driver.h"
#include "storage/raft/message.h"

namespace rqlite::raft {
namespace {

using Codes = std::vector<Code>;
using Type = PeerMessage::Type;

// eraftpb.ConfChange: type AddLearnerNode, of node 4; type RemoveNode, of node 1.
constexpr BytesView kAddLearner4("\x10\x02\x18\x04", 4);
constexpr BytesView kRemove1("\x10\x01\x18\x01", 4);

// Leader 2 sends a membership change as entry 2, already committed, to a member without entries.
PeerMessage change_of_members(const DriverFixture& member, BytesView change) {
  PeerMessage message = member.from(2, Type::kAppend, 2);
  message.index = Index(1);
  message.log_term = Term(1);
  message.commit = Index(2);
  LogEntry entry;
  entry.index = Index(2);
  entry.term = Term(2);
  entry.kind = EntryKind::kChange;
  entry.data = change;
  message.entries.push_back(entry);
  return message;
}

// A member whose cluster changes; the test plays the others.
class DriverMembersTest : public ::testing::Test, protected DriverFixture {
 protected:
  void begin(std::vector<std::uint64_t> members = {1, 2, 3}) {
    voters = std::move(members);
    ASSERT_TRUE(start().ok());
  }
  void begin_to_lead(std::vector<std::uint64_t> members = {1, 2, 3}) {
    begin(std::move(members));
    lead();
    acknowledge(2);
    ASSERT_TRUE(round().ok());
  }
};

// After a restart the member must know whose votes count, whichever members can still be reached.
TEST_F(DriverMembersTest, CommitOfMembershipChangeIsDurableBeforeApply) {
  begin();
  PeerMessage message = change_of_members(*this, kAddLearner4);
  message.commit = Index(1);
  deliver(message);
  ASSERT_TRUE(round().ok());
  EXPECT_TRUE(machine.handed.empty());
  deliver_heartbeat(2, 2, 2);
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(machine.handed.size(), 1u);
  ASSERT_TRUE(restart().ok());
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(driver->members().learners, std::vector{RaftId(4)});
}

TEST_F(DriverMembersTest, RemovedMemberSendsNothing) {
  begin();
  deliver(change_of_members(*this, kRemove1));
  ASSERT_TRUE(round().ok());
  EXPECT_TRUE(driver->removed());
  ASSERT_EQ(machine.handed.size(), 1u);
  transport.sent.clear();
  for (int i = 0; i < 50; i++) {
    driver->tick();
    ASSERT_TRUE(round().ok());
  }
  EXPECT_TRUE(transport.sent.empty());
}

TEST_F(DriverMembersTest, ARemovalThatIsFarBehindWhatIsAppliedIsAppliedToo) {
  applies = false;
  driver_options.unapplied_bytes_max = 1;
  begin();
  PeerMessage message = change_of_members(*this, kRemove1);
  LogEntry before;
  before.index = Index(2);
  before.term = Term(2);
  before.data = "before";
  message.entries[0].index = message.commit = Index(4);
  message.entries.insert(message.entries.begin(), 2, before);
  message.entries[1].index = Index(3);
  deliver(message);
  ASSERT_TRUE(round().ok());
  EXPECT_TRUE(driver->removed());
  ASSERT_EQ(machine.handed.size(), 2u);  // whatever the limit
  driver->applied(Index(2));
  ASSERT_TRUE(round().ok());
  ASSERT_EQ(machine.handed.size(), 3u);
  EXPECT_EQ(machine.handed[2].index, Index(4));
}

// Otherwise its leader would accept no writes until the transfer times out.
TEST_F(DriverMembersTest, TakesOverOnceTheCoreHasTheMembershipChange) {
  for (const bool is_too_late : {false, true}) {
    DriverFixture member;
    member.voters = {1, 2, 3};
    member.applies = false;
    ASSERT_TRUE(member.start().ok());
    member.deliver(change_of_members(member, kAddLearner4));
    member.deliver(member.from(2, Type::kTimeoutNow, 2));
    EXPECT_EQ(member.driver->status().role, Role::kFollower);
    if (is_too_late) member.deliver(member.from(3, Type::kHeartbeat, 3));
    ASSERT_TRUE(member.round().ok());
    EXPECT_EQ(member.driver->status().role, is_too_late ? Role::kFollower : Role::kCandidate);
    EXPECT_EQ(member.driver->status().term, Term(3));
  }
}

// The state machine never finishes an entry, so it never gets to the change of members.
TEST_F(DriverMembersTest, MemberWithEndlessEntryIsElectedByTheNewMembersAfterRestart) {
  begin_to_lead({1, 2});
  applies = false;
  driver_options.unapplied_bytes_max = 1;
  (void)propose("endless");
  (void)propose_change(ChangeKind::kAddVoter, 3);
  ASSERT_TRUE(round().ok());
  acknowledge(4);
  ASSERT_TRUE(round().ok());
  ASSERT_TRUE(restart().ok());
  for (std::uint64_t i = 0; i < 2 * core_options.election_ticks; i++) {
    driver->tick();
    ASSERT_TRUE(round().ok());
  }
  ASSERT_EQ(driver->status().role, Role::kPreCandidate);
  const std::uint64_t next_term = driver->status().term.value() + 1;
  for (const Type vote : {Type::kPreVoteResponse, Type::kVoteResponse}) {
    deliver(from(3, vote, next_term));
    ASSERT_TRUE(round().ok());
  }
  EXPECT_EQ(driver->status().role, Role::kLeader);
  EXPECT_EQ(driver->status().applied, Index(1));
}

// A leader hands over before it is removed, but it may become leader again in between.
TEST_F(DriverMembersTest, RemovedLeaderStepsDownAndRefusesCalls) {
  begin_to_lead();
  const auto removal = propose_change(ChangeKind::kRemove, 1);
  const auto behind = propose("x");
  const auto reading = read();
  ASSERT_TRUE(round().ok());
  acknowledge(3);
  const auto last = propose("z");
  ASSERT_TRUE(round().ok());
  EXPECT_TRUE(driver->removed());
  EXPECT_EQ(last->codes, Codes{Code::kUnknown});
  EXPECT_EQ(removal->codes, Codes{Code::kOk});
  EXPECT_EQ(behind->codes, Codes{Code::kUnknown});
  EXPECT_EQ(reading->codes, Codes{Code::kNoLeader});
  EXPECT_EQ(machine.statuses.back().role, Role::kFollower);
  EXPECT_EQ(propose("y")->codes, Codes{Code::kNoLeader});
  for (int i = 0; i < 50; i++) {
    driver->tick();
    acknowledge(4);
    ASSERT_TRUE(round().ok());
  }
}

// Otherwise it would need the vote of a member that is gone.
TEST_F(DriverMembersTest, RemainingMemberLeadsAloneAfterRestart) {
  begin_to_lead({1, 2});
  const auto removal = propose_change(ChangeKind::kRemove, 2);
  ASSERT_TRUE(round().ok());
  acknowledge(3);
  ASSERT_TRUE(round().ok());
  ASSERT_EQ(removal->codes, Codes{Code::kOk});
  ASSERT_TRUE(restart().ok());
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(driver->members().voters, std::vector{RaftId(1)});
  driver->campaign();
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(driver->status().role, Role::kLeader);
}

TEST_F(DriverMembersTest, ExpiredTransferRequestStartsNoElection) {
  begin();
  deliver(change_of_members(*this, kAddLearner4));
  deliver(from(2, Type::kTimeoutNow, 2));
  for (std::uint64_t i = 0; i < core_options.election_ticks; i++) {
    driver->tick();
    deliver_heartbeat(2, 2, 2);
  }
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(driver->status().role, Role::kFollower);
  EXPECT_EQ(driver->status().term, Term(2));
}

// A sender that forgets a removal needs the removed member's vote, but that member may be gone.
TEST_F(DriverMembersTest, SenderOfRemovalKnowsItAfterCrash) {
  core_options.committed_bytes_per_ready_max = 1000;  // lets others come in between
  Random random(1);
  for (const std::uint64_t before : {0, 5}) {
    bool survives = false;
    for (std::uint64_t operations = 0; !survives; operations++) {
      DriverFixture member;
      member.core_options = core_options;
      member.voters = {1, 2};
      ASSERT_TRUE(member.start().ok());
      member.lead();
      member.acknowledge(2);
      ASSERT_TRUE(member.round().ok());
      for (std::uint64_t i = 0; i < before; i++) (void)member.propose(Bytes(900, 'x'));
      (void)member.propose_change(ChangeKind::kRemove, 2);
      ASSERT_TRUE(member.round().ok());
      const Index removal(3 + before);
      ASSERT_EQ(member.driver->status().last, removal);
      member.acknowledge(removal.value());
      member.transport.sent.clear();
      member.files.freeze_after(operations);
      survives = member.round().ok();
      const auto& sent = member.transport.sent;
      const bool told = std::any_of(sent.begin(), sent.end(), [&](const FakeTransport::Sent& each) {
        return each.message.commit >= removal;
      });
      EXPECT_TRUE(told || !survives);
      member.files.crash(SimFileSystem::Crash::kPower, random);
      ASSERT_TRUE(member.restart().ok());
      ASSERT_TRUE(member.round().ok());
      if (told) {
        EXPECT_EQ(member.driver->members().voters, std::vector{RaftId(1)}) << operations;
      }
    }
  }
}

// It needs no other vote. If it forgot the term, it would lead in it again, with other entries than
// the learner has.
TEST_F(DriverMembersTest, OnlyVoterSendsNothingInUnsyncedTerm) {
  learners = {2};
  begin({1});
  ASSERT_TRUE(round().ok());
  files.freeze_after(0);
  driver->campaign();
  EXPECT_FALSE(round().ok());
  EXPECT_TRUE(transport.sent.empty());
}

// Others may not know yet that the removal is committed, and then need a majority that includes it.
TEST_F(DriverMembersTest, AMemberThatWasRemovedStillVotes) {
  begin();
  deliver(change_of_members(*this, kRemove1));
  ASSERT_TRUE(round().ok());
  ASSERT_TRUE(driver->removed());
  for (std::uint64_t i = 0; i < 2 * core_options.election_ticks; i++) driver->tick();
  for (const std::uint64_t has_removal : {0, 1}) {
    transport.sent.clear();
    PeerMessage request = from(3, Type::kVote, 3 + has_removal);
    request.index = Index(1 + has_removal);
    request.log_term = Term(1 + has_removal);
    deliver(request);
    ASSERT_TRUE(round().ok());
    ASSERT_EQ(transport.sent.size(), 1u);
    const PeerMessage& answer = transport.sent[0].message;
    EXPECT_EQ(answer.type, Type::kVoteResponse);
    EXPECT_EQ(answer.reject, has_removal == 0);
  }
}

// Another leader may have been elected in the meantime, which must continue to lead.
TEST_F(DriverMembersTest, OnlyLeaderTransfersLeadership) {
  begin_to_lead();
  transport.sent.clear();
  driver->transfer(RaftId(3));
  deliver(from(2, Type::kHeartbeat, driver->status().term.value() + 1));
  ASSERT_TRUE(round().ok());
  ASSERT_EQ(transport.sent.size(), 1u);
  EXPECT_EQ(transport.sent.front().message.type, Type::kHeartbeatResponse);
}

}  // namespace
}  // namespace rqlite::raft
