// Followers that a lone entry does not need get it later.
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>

#include "raft/leader_fixture.h"

namespace rqlite::raft {
namespace {

using Type = PeerMessage::Type;
// For each follower, the data of the entries that it got, with a bar after each message.
using Received = std::map<std::uint64_t, std::string>;

class DriverStandbyTest : public LeaderFixture {
 protected:
  void begin_with(std::vector<std::uint64_t> all, const std::vector<std::uint64_t>& order) {
    voters = std::move(all);
    ASSERT_TRUE(start().ok());
    lead();
    stored_by(order);
    driver->set_standby(Standby::kAllowed);
  }

  // These followers acknowledge the last entry, in this order.
  void stored_by(const std::vector<std::uint64_t>& followers) {
    for (const std::uint64_t each : followers) {
      PeerMessage message = from(each, Type::kAppendResponse, term());
      message.index = driver->status().last;
      deliver(message);
    }
    ASSERT_TRUE(round().ok());
  }

  Received received_in_a_round() {
    transport.sent.clear();
    EXPECT_TRUE(round().ok());
    Received received;
    for (const FakeTransport::Sent& each : transport.of(Type::kAppend)) {
      for (const LogEntry& entry : each.message.entries) received[each.to.value()] += entry.data;
      received[each.to.value()] += '|';
    }
    return received;
  }

  Received write(Bytes data) {
    (void)propose(std::move(data));
    return received_in_a_round();
  }

  Received update() {
    EXPECT_TRUE(driver->owes_update());
    driver->send_update();
    return received_in_a_round();
  }
};

TEST_F(DriverStandbyTest, TheSlowerFollowerGetsManyEntriesInOneMessage) {
  begin_with({1, 2, 3}, {3, 2});
  EXPECT_EQ(write("a"), (Received{{3, "a|"}}));
  stored_by({3});
  EXPECT_EQ(write("b"), (Received{{3, "b|"}}));
  stored_by({3});
  EXPECT_EQ(machine.data(), "a b");
  driver->set_standby(Standby::kNone);
  EXPECT_EQ(write("c"), (Received{{2, "abc|"}, {3, "c|"}}));
  EXPECT_FALSE(driver->owes_update());
}

TEST_F(DriverStandbyTest, AMajorityOfTheVotersGetsEachEntry) {
  learners = {6};
  begin_with({1, 2, 3, 4, 5}, {6, 5, 5, 2, 4, 3});
  EXPECT_EQ(write("a"), (Received{{2, "a|"}, {5, "a|"}}));
}

TEST_F(DriverStandbyTest, AnUpdateEndsTheWaitForASilentFollower) {
  begin_with({1, 2, 3}, {3, 2});
  EXPECT_EQ(write("a"), (Received{{3, "a|"}}));
  EXPECT_EQ(update()[2], "a|");
  stored_by({2});
  EXPECT_EQ(machine.data(), "a");
  EXPECT_EQ(write("b"), (Received{{2, "b|"}}));
}

TEST_F(DriverStandbyTest, AnUpdateAfterTheLastEntryTellsAllThatItIsCommitted) {
  begin_with({1, 2, 3}, {3, 2});
  const Index told = transport.of(Type::kAppend).back().message.commit;
  for (const char* data : {"a", "b"}) {
    (void)write(data);
    EXPECT_LE(transport.of(Type::kAppend).at(0).message.commit, told);
    stored_by({3});
  }
  EXPECT_EQ(update(), (Received{{2, "ab|"}, {3, "|"}}));
  for (const auto& each : transport.of(Type::kAppend)) EXPECT_EQ(each.message.commit, Index(4));
  EXPECT_FALSE(driver->owes_update());
}

TEST_F(DriverStandbyTest, AllGetEntriesOfSeveralClients) {
  begin_with({1, 2, 3}, {3, 2});
  (void)propose("a");
  EXPECT_EQ(write("b"), (Received{{2, "ab|"}, {3, "ab|"}}));
  stored_by({3, 2});
  EXPECT_EQ(write("c"), (Received{{3, "c|"}}));
  EXPECT_EQ(write("d"), (Received{{2, "cd|"}, {3, "d|"}}));
}

TEST_F(DriverStandbyTest, ALateAcknowledgementDoesNotEndTheStandby) {
  begin_with({1, 2, 3}, {2, 3});
  driver->set_standby(Standby::kNone);
  (void)write("a");
  PeerMessage late = from(3, Type::kAppendResponse, term());
  late.index = driver->status().last;
  stored_by({2});
  driver->set_standby(Standby::kAllowed);
  EXPECT_EQ(write("b"), (Received{{2, "b|"}}));
  deliver(late);
  deliver(from(3, Type::kHeartbeatResponse, term()));
  EXPECT_EQ(received_in_a_round(), Received());
}

TEST_F(DriverStandbyTest, AFollowerThatCatchesUpDoesNotStandBy) {
  core_options.inflight_messages_max = 1;
  core_options.message_bytes_max = 1;
  begin_with({1, 2, 3}, {2, 3});
  driver->set_standby(Standby::kNone);
  for (const char* data : {"a", "b", "c"}) {
    (void)write(data);
    stored_by({2});
  }
  driver->set_standby(Standby::kAllowed);
  EXPECT_EQ(write("d"), (Received{{2, "d|"}}));
  PeerMessage stored = from(3, Type::kAppendResponse, term());
  stored.index = Index(3);
  deliver(stored);
  EXPECT_EQ(received_in_a_round(), (Received{{3, "b|"}}));
}

TEST_F(DriverStandbyTest, LeadershipGoesToAFollowerThatStoodBy) {
  begin_with({1, 2, 3}, {3, 2});
  (void)write("a");
  stored_by({3});
  driver->transfer(RaftId(2));
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(update()[2], "a|");
  stored_by({2});
  ASSERT_EQ(transport.of(Type::kTimeoutNow).size(), 1u);
  EXPECT_EQ(transport.of(Type::kTimeoutNow).front().to, RaftId(2));
}

TEST_F(DriverStandbyTest, NoFollowerStandsByInALaterTerm) {
  begin_with({1, 2, 3}, {3, 2});
  (void)write("a");
  deliver(from(3, Type::kHeartbeat, term() + 1));
  ASSERT_TRUE(round().ok());
  EXPECT_FALSE(driver->owes_update());
  lead();
  stored_by({2, 3});
  driver->set_standby(Standby::kNone);
  EXPECT_EQ(write("b"), (Received{{2, "b|"}, {3, "b|"}}));
}

}  // namespace
}  // namespace rqlite::raft
