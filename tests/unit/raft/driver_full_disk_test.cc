#include <gtest/gtest.h>

#include <vector>

#include "raft/leader_fixture.h"
#include "storage/raft/message.h"

namespace rqlite::raft {
namespace {

using Codes = std::vector<Code>;
using Type = PeerMessage::Type;

// The leader of three members, with a full disk. The others may or may not answer.
class FullLeaderTest : public LeaderFixture {
 protected:
  void begin_recording_handovers() {
    driver_options.handover_pause_ticks = 20;
    driver_options.on_handover = [this](RaftId to) { asked_.push_back(to.value()); };
    begin();
    last_ = driver->status().last.value();
  }
  void fill_disk() { files.set_capacity(files.used_bytes()); }
  // Proposes until the disk is full, then makes the others acknowledge the whole log.
  void write_until_refused() {
    for (std::shared_ptr<Outcome> outcome; !outcome || outcome->codes.empty();) {
      outcome = propose(Bytes(1000, 'x'));
      ASSERT_TRUE(round().ok());
      if (!outcome->codes.empty()) {
        EXPECT_EQ(outcome->codes, Codes{Code::kDiskFull});
      }
    }
    last_ = driver->status().last.value();
    acknowledge(last_);
    ASSERT_TRUE(round().ok());
  }
  // Runs `ticks` ticks. Before each, a write is refused, and members in `near` answer heartbeats.
  void go_on(int ticks, const std::vector<std::uint64_t>& near) {
    for (int i = 0; i < ticks; i++) {
      EXPECT_EQ(propose(Bytes(1000, 'x'))->codes, Codes{Code::kDiskFull});
      for (const std::uint64_t each : near) deliver(from(each, Type::kHeartbeatResponse, term()));
      driver->tick();
      ASSERT_TRUE(round().ok());
    }
  }
  using Asked = std::vector<std::uint64_t>;

  std::uint64_t last_ = 0;
  Asked asked_;
};

TEST_F(FullLeaderTest, AsksAnotherMemberToLead) {
  begin_recording_handovers();
  fill_disk();
  write_until_refused();
  EXPECT_TRUE(asked_.empty());
  transport.sent.clear();
  driver->tick();
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(asked_, Asked{2});
  ASSERT_EQ(transport.of(Type::kTimeoutNow).size(), 1u);
  EXPECT_EQ(transport.of(Type::kTimeoutNow)[0].to, RaftId(2));
  // Meanwhile clients get the same error as before.
  EXPECT_EQ(propose("x")->codes, Codes{Code::kDiskFull});
}

TEST_F(FullLeaderTest, AsksEachMemberOnceInAWhile) {
  begin_recording_handovers();
  fill_disk();
  write_until_refused();
  go_on(100, {2, 3});
  // Each attempt ends after an election timeout of 10 ticks.
  EXPECT_EQ(asked_, (Asked{2, 3, 2, 3, 2, 3, 2, 3, 2, 3}));
  EXPECT_EQ(driver->status().role, Role::kLeader);
}

TEST_F(FullLeaderTest, AsksNobodyWithoutMajority) {
  begin_recording_handovers();
  fill_disk();
  write_until_refused();
  for (int i = 0; i < 6; i++) {
    driver->tick();
    deliver(from(3, Type::kHeartbeatResponse, term()));
    ASSERT_TRUE(round().ok());
  }
  asked_.clear();
  go_on(40, {3});
  EXPECT_TRUE(asked_.empty());
}

TEST_F(FullLeaderTest, AsksNobodyWhileOthersAreFull) {
  begin_recording_handovers();
  fill_disk();
  write_until_refused();
  PeerMessage heartbeat = from(2, Type::kHeartbeatResponse, term());
  driver->step(without_room(encode_message(heartbeat)));
  driver->tick();
  ASSERT_TRUE(round().ok());
  EXPECT_TRUE(asked_.empty());
  deliver(heartbeat);
  go_on(1, {});
  EXPECT_EQ(asked_, Asked{2});
}

TEST_F(FullLeaderTest, HearsOfAFullMajorityBeforeTheNextTick) {
  begin_recording_handovers();
  driver->tick();
  deliver(from(3, Type::kHeartbeatResponse, term()));
  for (const std::uint64_t member : {2, 3}) {
    EXPECT_FALSE(driver->is_majority_full());
    driver->step(without_room(encode_message(from(member, Type::kHeartbeatResponse, term()))));
  }
  EXPECT_TRUE(driver->is_majority_full());
}

// The first tick may come right after the election, when only the full former leader has answered.
TEST_F(FullLeaderTest, NewLeaderGivesEachMemberATickToReportItsFreeSpace) {
  voters = {1, 2, 3};
  ASSERT_TRUE(start().ok());
  driver->campaign();
  ASSERT_TRUE(round().ok());
  deliver(from(2, Type::kPreVoteResponse, term() + 1));
  ASSERT_TRUE(round().ok());
  deliver(from(2, Type::kVoteResponse, term()));
  ASSERT_TRUE(round().ok());
  ASSERT_EQ(driver->status().role, Role::kLeader);
  driver->tick();
  driver->step(without_room(
      with_free_bytes(encode_message(from(2, Type::kHeartbeatResponse, term())), 1000)));
  EXPECT_FALSE(driver->is_majority_full());
  EXPECT_EQ(driver->majority_free_bytes(), UINT64_MAX);
  driver->tick();
  EXPECT_TRUE(driver->is_majority_full());
  EXPECT_EQ(driver->majority_free_bytes(), 1000);
}

TEST_F(FullLeaderTest, AsksNoMemberThatLacksCommittedEntries) {
  begin_recording_handovers();
  fill_disk();
  for (std::shared_ptr<Outcome> outcome; !outcome || outcome->codes.empty();) {
    outcome = propose(Bytes(1000, 'x'));
    ASSERT_TRUE(round().ok());
  }
  PeerMessage stored = from(3, Type::kAppendResponse, term());
  stored.index = driver->status().last;
  deliver(stored);
  ASSERT_TRUE(round().ok());
  go_on(40, {2, 3});
  EXPECT_EQ(asked_, (Asked{3, 3}));
}

TEST_F(FullLeaderTest, ContinuesWhenDiskHasSpace) {
  begin_recording_handovers();
  fill_disk();
  write_until_refused();
  go_on(1, {2, 3});
  EXPECT_EQ(asked_, Asked{2});
  files.set_capacity(std::nullopt);
  for (int i = 0; i < 12; i++) {  // no member took over
    driver->tick();
    deliver(from(2, Type::kHeartbeatResponse, term()));
    ASSERT_TRUE(round().ok());
  }
  const auto outcome = propose(Bytes(1000, 'x'));
  ASSERT_TRUE(round().ok());
  acknowledge(last_ + 1);
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(outcome->codes, Codes{Code::kOk});
  EXPECT_EQ(asked_, Asked{2});
}

TEST_F(FullLeaderTest, LeaderThatCannotApplyAsksOthers) {
  begin_recording_handovers();
  machine.stalled_ = {Code::kUnavailable, "a reader holds it up"};
  driver->tick();
  ASSERT_TRUE(round().ok());
  EXPECT_TRUE(asked_.empty());
  machine.stalled_ = {Code::kDiskFull, "disk is full"};
  driver->tick();
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(asked_, Asked{2});
}

TEST_F(FullLeaderTest, OversizedEntryDoesNotTransferLeadership) {
  begin_recording_handovers();
  (void)log->has_room();  // prepares the next segment
  fill_disk();
  EXPECT_EQ(propose(Bytes(2'000'000, 'x'))->codes, Codes{Code::kDiskFull});
  driver->tick();
  ASSERT_TRUE(round().ok());
  EXPECT_TRUE(asked_.empty());
}

}  // namespace
}  // namespace rqlite::raft
