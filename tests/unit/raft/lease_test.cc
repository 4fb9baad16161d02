#include "storage/raft/lease.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <vector>

#include "fakes/fake_clock.h"
#include "raft/leader_fixture.h"

namespace rqlite::raft {
namespace {

using namespace std::chrono_literals;

// A tick takes 100 ms. The lease lasts 7 ticks, and the leader asks for a renewal every 3.
class LeaseTest : public LeaderFixture {
 protected:
  using Type = PeerMessage::Type;

  LeaseTest() {
    driver_options.lease = &lease_;
    driver_options.lease_ticks = 7;
  }
  ~LeaseTest() override { driver.reset(); }

  void tick(int times) {
    for (int i = 0; i < times; i++) {
      clock_.advance(100ms);
      driver->tick();
      ASSERT_TRUE(round().ok());
    }
  }
  // Ticks until the leader asks for a renewal, and returns the answer of another member.
  PeerMessage next_answer() {
    tick(3);
    PeerMessage answer = from(2, Type::kHeartbeatResponse, term());
    answer.context = transport.of(Type::kHeartbeat).back().message.context;
    return answer;
  }
  void hear(const PeerMessage& message) {
    deliver(message);
    ASSERT_TRUE(round().ok());
  }
  void lead_with_lease() {
    begin();
    hear(next_answer());
    ASSERT_TRUE(lease_.holds());
  }
  void follow() {
    voters = {1, 2, 3};
    ASSERT_TRUE(start().ok());
    deliver_heartbeat(2, 2, 0);
    ASSERT_TRUE(round().ok());
  }
  bool gives_vote(const Bytes& context = "") {
    PeerMessage request = from(3, Type::kVote, term() + 1);
    request.index = Index(1);
    request.log_term = Term(1);
    request.context = context;
    hear(request);
    return driver->status().vote == RaftId(3);
  }

  FakeClock clock_;
  Lease lease_{clock_, 700ms};
};

TEST_F(LeaseTest, BeginsWhenAMajorityAnswers) {
  begin();
  const PeerMessage answer = next_answer();
  EXPECT_FALSE(lease_.holds());
  hear(answer);
  EXPECT_TRUE(lease_.holds());
}

TEST_F(LeaseTest, NeverRunsOutWhileAMajorityAnswers) {
  lead_with_lease();
  for (int i = 0; i < 20; i++) {
    const PeerMessage answer = next_answer();
    EXPECT_TRUE(lease_.holds());
    hear(answer);
  }
}

TEST_F(LeaseTest, AnswerThatTakesLongerThanATickCounts) {
  begin();
  const PeerMessage answer = next_answer();
  tick(2);
  hear(answer);
  EXPECT_TRUE(lease_.holds());
}

TEST_F(LeaseTest, RunsOutDuringAPause) {
  lead_with_lease();
  clock_.advance(699ms);
  EXPECT_TRUE(lease_.holds());
  clock_.advance(1ms);
  EXPECT_FALSE(lease_.holds());
  EXPECT_TRUE(lease_.holds(/*grace=*/1s));
}

TEST_F(LeaseTest, AnswerThatWaitedDuringAPauseDoesNotRenewIt) {
  lead_with_lease();
  const PeerMessage answer = next_answer();
  clock_.advance(5s);
  hear(answer);
  EXPECT_FALSE(lease_.holds());
}

TEST_F(LeaseTest, RunsOutIfOnlyTheTimeOfDayShowsThePause) {
  lead_with_lease();
  clock_.set_wall(clock_.wall_now() + 5s);
  EXPECT_FALSE(lease_.holds());
}

TEST_F(LeaseTest, EndsBeforeAnotherMemberIsAskedToTakeOver) {
  lead_with_lease();
  const PeerMessage answer = next_answer();
  transport.on_send = [this](const FakeTransport::Sent&) { EXPECT_FALSE(lease_.holds()); };
  driver->transfer(RaftId(2));
  ASSERT_TRUE(round().ok());
  ASSERT_EQ(transport.of(Type::kTimeoutNow).size(), 1U);
  hear(answer);
  EXPECT_FALSE(lease_.holds());
}

TEST_F(LeaseTest, OnlyVoterHoldsItUntilThereIsASecondOne) {
  ASSERT_TRUE(start().ok());
  lead();
  clock_.advance(1h);
  EXPECT_TRUE(lease_.holds());
  propose_change(ChangeKind::kAddVoter, 2);
  ASSERT_TRUE(round().ok());
  ASSERT_EQ(driver->members().voters.size(), 2U);
  EXPECT_FALSE(lease_.holds());
}

TEST_F(LeaseTest, RestartedMemberGivesNoVoteUntilTheLeaseIsOver) {
  follow();
  ASSERT_TRUE(restart().ok());
  tick(8);
  EXPECT_FALSE(gives_vote());
  tick(1);
  EXPECT_TRUE(gives_vote());
}

TEST_F(LeaseTest, NewMemberVotesAtOnce) {
  voters = {1, 2, 3};
  ASSERT_TRUE(start().ok());
  EXPECT_TRUE(gives_vote());
}

TEST_F(LeaseTest, LeadershipTransferGetsItsVotesAtOnce) {
  follow();
  EXPECT_TRUE(gives_vote("CampaignTransfer"));
}

}  // namespace
}  // namespace rqlite::raft
