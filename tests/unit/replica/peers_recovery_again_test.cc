#include <gtest/gtest.h>

#include <optional>

#include "common/base/slot_file.h"
#include "fakes/sim_file_system.h"
#include "storage/raft/members.h"
#include "storage/replica/recovery/peers_recovery.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::replica {
namespace {

class RecoveredPeersTest : public ::testing::Test {
 protected:
  RecoveredPeersTest() { EXPECT_TRUE(files_.make_directories("/data/raft").ok()); }

  void take_snapshot(std::uint64_t index) {
    snapshot::SnapshotRecord record;
    record.index = raft::Index(index);
    EXPECT_TRUE(SlotFile::open(files_, paths_.snapshot(), encode_snapshot_record(record)).ok());
  }

  SimFileSystem files_;
  const snapshot::DatabaseFiles paths_{"/data"};
  const std::vector<RecoveredPeer> peers_{{"a", "a:1", true}, {"b", "b:1", false}};
};

TEST_F(RecoveredPeersTest, AreEqualUntilOneChanges) {
  EXPECT_FALSE(remembers_recovered_peers(files_, paths_, peers_));
  ASSERT_TRUE(remember_recovered_peers(files_, paths_, peers_).ok());
  EXPECT_TRUE(remembers_recovered_peers(files_, paths_, peers_));
  std::vector<RecoveredPeer> others = peers_;
  others[1].votes = true;
  EXPECT_FALSE(remembers_recovered_peers(files_, paths_, others));
}

TEST_F(RecoveredPeersTest, CanBeForgotten) {
  ASSERT_TRUE(forget_recovered_peers(files_, paths_).ok());
  ASSERT_TRUE(remember_recovered_peers(files_, paths_, peers_).ok());
  ASSERT_TRUE(forget_recovered_peers(files_, paths_).ok());
  EXPECT_FALSE(remembers_recovered_peers(files_, paths_, peers_));
}

TEST_F(RecoveredPeersTest, ANodeHasDataOnceItWasOfACluster) {
  EXPECT_FALSE(has_data(files_, paths_));
  EXPECT_FALSE(*files_.exists(paths_.snapshot()));
  take_snapshot(0);  // like a node that waits to join
  EXPECT_FALSE(has_data(files_, paths_));
}

TEST_F(RecoveredPeersTest, UnreadableRecordCountsAsData) {
  take_snapshot(1);
  EXPECT_TRUE(has_data(files_, paths_));
  ASSERT_TRUE(files_.replace_file(paths_.snapshot(), "damaged").ok());
  EXPECT_TRUE(has_data(files_, paths_));
}

// A cluster of three voters, and the same list in a file on the first one.
class MustRecoverTest : public ::testing::Test {
 protected:
  [[nodiscard]] std::optional<bool> decide() const {
    raft::Members parts;
    for (const auto& [id, member] : members_) parts.voters.push_back(id);
    return must_recover(peers_, Membership(members_, raft::encode_members(parts)), kA);
  }

  static constexpr raft::RaftId kA{1}, kB{2}, kC{3};
  std::map<raft::RaftId, snapshot::Member> members_{
      {kA, {"a", "a:1"}}, {kB, {"b", "b:1"}}, {kC, {"c", "c:1"}}};
  std::vector<RecoveredPeer> peers_{{"c", "c:1"}, {"a", "a:1"}, {"b", "b:1"}};
};

TEST_F(MustRecoverTest, PeersThatAreTheMembersNeedNoRecoveryIfMostHaveTheirData) {
  EXPECT_EQ(decide(), std::nullopt);
  peers_[0].answers_as = raft::RaftId(9);  // one has lost its disk
  EXPECT_EQ(decide(), std::nullopt);
  peers_[2].answers_as = kB;
  EXPECT_EQ(decide(), false);
}

TEST_F(MustRecoverTest, PeersThatAreTheMembersNeedARecoveryIfMostHaveLostTheirData) {
  peers_[0].answers_as = raft::RaftId(9);
  peers_[2].answers_as = raft::RaftId(8);
  EXPECT_EQ(decide(), true);
}

TEST_F(MustRecoverTest, HalfOfTheVotersAreNoMajority) {
  members_.erase(kC);
  peers_.erase(peers_.begin());
  EXPECT_EQ(decide(), std::nullopt);
  peers_.back().answers_as = raft::RaftId(9);
  EXPECT_EQ(decide(), true);
}

TEST_F(MustRecoverTest, OtherPeersNeedARecovery) {
  for (RecoveredPeer& peer : peers_) peer.answers_as = kA;
  const std::vector<RecoveredPeer> same = peers_;
  peers_.pop_back();
  EXPECT_EQ(decide(), true);
  peers_ = same;
  peers_[1].raft_address = "a:2";
  EXPECT_EQ(decide(), true);
  peers_ = same;
  peers_[1].node_id = "d";
  EXPECT_EQ(decide(), true);
  peers_ = same;
  peers_[1].votes = false;
  EXPECT_EQ(decide(), true);
}

}  // namespace
}  // namespace rqlite::replica
