#include "rqlited/start/peers_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "common/base/slot_file.h"
#include "fakes/sim_file_system.h"
#include "storage/replica/recovery/peers_recovery.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::rqlited {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr const char* kPeers =
    R"([{"id":"n1","address":"a:4002"},{"id":"n2","address":"b:4002","non_voter":true}])";

class PeersFileTest : public ::testing::Test {
 protected:
  PeersFileTest() { EXPECT_TRUE(files_.make_directories(paths_.raft()).ok()); }

  void write(const std::string& text) { ASSERT_TRUE(files_.replace_file(path_, text).ok()); }
  void give_data() {
    snapshot::SnapshotRecord record;
    record.index = raft::Index(7);
    ASSERT_TRUE(
        SlotFile::open(files_, paths_.snapshot(), snapshot::encode_snapshot_record(record)).ok());
  }
  PeersFile read() {
    Result<PeersFile> file = read_peers_file(files_, paths_);
    EXPECT_TRUE(file.ok()) << file.error().text();
    return file.ok() ? *file : PeersFile();
  }

  SimFileSystem files_;
  const snapshot::DatabaseFiles paths_{"/data"};
  const std::string path_ = paths_.raft() + "/peers.json";
};

TEST_F(PeersFileTest, MissingFileIsAccepted) {
  EXPECT_FALSE(read().recovery);
  EXPECT_THAT(read().join, IsEmpty());
}

TEST_F(PeersFileTest, ANodeWithDataGoesOnWithThesePeers) {
  give_data();
  write(kPeers);
  const PeersFile file = read();
  ASSERT_TRUE(file.recovery);
  EXPECT_EQ(file.recovery->file, path_);
  EXPECT_EQ(file.recovery->done_file, paths_.raft() + "/peers.info");
  ASSERT_EQ(file.recovery->peers.size(), 2u);
  EXPECT_EQ(file.recovery->peers[1].node_id, "n2");
  EXPECT_FALSE(file.recovery->peers[1].votes);
  EXPECT_THAT(file.join, IsEmpty());
}

TEST_F(PeersFileTest, ANodeWithoutDataJoinsThem) {
  write(kPeers);
  for (int start = 0; start < 2; start++) {  // the node may stop before it has joined
    const PeersFile file = read();
    EXPECT_FALSE(file.recovery);
    EXPECT_THAT(file.join, ElementsAre("a:4002", "b:4002"));
  }
  // Once it has joined, the file has done its work.
  give_data();
  EXPECT_FALSE(read().recovery);
  EXPECT_FALSE(*files_.exists(path_));
}

TEST_F(PeersFileTest, PeersThatADeploymentPutsBackAreIgnoredUntilStartWithoutFile) {
  give_data();
  write(kPeers);
  ASSERT_TRUE(replica::remember_recovered_peers(files_, paths_, read().recovery->peers).ok());
  const PeersFile again = read();
  EXPECT_FALSE(again.recovery);
  EXPECT_THAT(again.join, IsEmpty());
  EXPECT_FALSE(*files_.exists(path_));
  read();
  write(kPeers);
  EXPECT_TRUE(read().recovery);
}

TEST_F(PeersFileTest, PeersOfTheLastRecoveryMayBeRecoveredAgain) {
  give_data();
  write(kPeers);
  const PeersFile first = read();
  EXPECT_FALSE(first.is_repeated);
  ASSERT_TRUE(replica::remember_recovered_peers(files_, paths_, first.recovery->peers).ok());
  ASSERT_TRUE(files_.rename(path_, first.recovery->done_file).ok());
  write(kPeers);
  const PeersFile second = read();
  EXPECT_TRUE(second.recovery);
  EXPECT_TRUE(second.is_repeated);
}

TEST_F(PeersFileTest, InvalidFileIsRefused) {
  write("[");
  const auto file = read_peers_file(files_, paths_);
  ASSERT_FALSE(file.ok());
  EXPECT_EQ(file.error().text().find("failed to read peers file"), 0u);
  EXPECT_TRUE(*files_.exists(path_));
}

}  // namespace
}  // namespace rqlite::rqlited
