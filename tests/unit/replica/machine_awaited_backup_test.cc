// Tests the state machine of a cluster that begins with a backup.
#include <gtest/gtest.h>

#include "fakes/machine_fixture.h"
#include "storage/raft/members.h"

namespace rqlite::replica {
namespace {

constexpr const char* kBackupSql = "CREATE TABLE t(x); INSERT INTO t VALUES('from the backup')";
const TestEntry kClientInsert = {{{"INSERT INTO t VALUES('from a client')"}}};

class Told final : public WriteCallback {
 public:
  explicit Told(Status& status) : status_(status) {}
  void applied(raft::Index, std::vector<command::RequestResult>) override { status_ = {}; }
  void failed(const Status& why) override { status_ = why; }

 private:
  Status& status_;
};

class MachineAwaitedBackupTest : public ::testing::Test {
 protected:
  void SetUp() override {
    snapshot::SnapshotRecord founded;
    founded.index = raft::Index(1);
    founded.conf_state = raft::encode_members({.voters = {raft::RaftId(1)}, .learners = {}});
    founded.state.members.emplace(raft::RaftId(1), snapshot::Member{"m1", "localhost:1"});
    founded.state.level = 2;
    founded.state.awaits_backup = true;
    ASSERT_TRUE(files_.make_directories(machine_.paths().raft()).ok());
    ASSERT_TRUE(
        SlotFile::open(files_, machine_.paths().snapshot(), encode_snapshot_record(founded)).ok());
    ASSERT_TRUE(machine_.open().ok());
  }

  void restart() {
    machine_.close();
    ASSERT_TRUE(machine_.open().ok());
  }
  // Applies the entry that puts this database in place as the backup. Returns what its proposer is
  // told.
  Status restore(const std::string& sql) {
    EXPECT_TRUE(machine_.put_aside(replacement_by(sql)).ok());
    const std::string name = files_.list(machine_.paths().set_aside())->front();
    const std::uint64_t size = files_.read_file(machine_.paths().set_aside() + "/" + name)->size();
    return put({.file = std::stoull(name), .bytes = size, .is_awaited = true});
  }
  Status put(const command::Replacement& replacement) {
    Status told(Code::kFailed, "nobody was told");
    raft::Committed entry{
        .index = machine_.machine().now().index.next(),
        .term = std::max(machine_.machine().now().term, raft::Term(1)),
        .kind = raft::EntryKind::kNormal,
        .proposal = std::make_unique<WriteProposal>(command::encode_command(replacement, {}),
                                                    std::make_unique<Told>(told)),
        .data = {},
        .conf_state = {},
        .context = {}};
    std::vector<raft::Committed> batch;
    batch.push_back(std::move(entry));
    EXPECT_TRUE(machine_.machine().apply(std::move(batch)).ok());
    return told;
  }
  [[nodiscard]] bool awaits_backup() { return machine_.machine().now().state.awaits_backup; }
  // Applies the entry, and returns whether its requests were executed.
  bool runs(const TestEntry& entry) {
    EXPECT_TRUE(machine_.apply(entry).ok());
    return machine_.results.at(0).at(0).ok();
  }

  SimFileSystem files_;
  MachineOnDisk machine_{files_, {}};
};

TEST_F(MachineAwaitedBackupTest, EntriesBeforeTheBackupHaveNoEffectAndMayComeAgain) {
  const std::string kept = machine_.kept();
  const TestEntry write = forwarded(kClientInsert, {.member = 1, .epoch = 5, .number = 1});
  EXPECT_FALSE(runs(write));
  EXPECT_FALSE(runs({{{"CREATE TABLE t(y)"}}}));
  EXPECT_EQ(machine_.kept(), kept);
  restart();
  EXPECT_TRUE(awaits_backup());
  EXPECT_TRUE(restore(kBackupSql).ok());
  EXPECT_TRUE(runs(write));
  EXPECT_NE(machine_.dump().find("from a client"), std::string::npos);
  EXPECT_NE(machine_.dump().find("from the backup"), std::string::npos);
}

TEST_F(MachineAwaitedBackupTest, TheBackupEndsTheWaitForGood) {
  EXPECT_TRUE(restore(kBackupSql).ok());
  EXPECT_FALSE(awaits_backup());
  restart();
  EXPECT_FALSE(awaits_backup());
  EXPECT_TRUE(runs(kClientInsert));
}

TEST_F(MachineAwaitedBackupTest, ASecondCopyOfTheBackupIsRefused) {
  EXPECT_TRUE(restore(kBackupSql).ok());
  EXPECT_TRUE(runs(kClientInsert));
  EXPECT_EQ(restore(kBackupSql).text(), "the cluster has its data already");
  EXPECT_NE(machine_.dump().find("from a client"), std::string::npos);
}

TEST_F(MachineAwaitedBackupTest, RefusalOfAnotherMembersEntryDoesNotFailTheNextWrite) {
  EXPECT_TRUE(restore(kBackupSql).ok());
  std::vector<raft::Committed> entries(1);
  entries[0].index = machine_.machine().now().index.next();
  entries[0].term = machine_.machine().now().term;
  entries[0].kind = raft::EntryKind::kNormal;
  entries[0].data =
      command::encode_command(command::Replacement{.file = 0, .bytes = 0, .is_awaited = true}, {});
  ASSERT_TRUE(machine_.machine().apply(std::move(entries)).ok());
  EXPECT_TRUE(runs(kClientInsert));
}

TEST_F(MachineAwaitedBackupTest, AnyOtherDatabaseAlsoEndsTheWait) {
  ASSERT_TRUE(machine_.apply(replacement_by(kBackupSql)).ok());
  EXPECT_FALSE(awaits_backup());
}

TEST_F(MachineAwaitedBackupTest, TheClusterMayBeginEmpty) {
  EXPECT_TRUE(put({.file = 0, .bytes = 0, .is_awaited = true}).ok());
  EXPECT_FALSE(awaits_backup());
  ASSERT_TRUE(machine_.snapshot().ok());
  restart();
  EXPECT_FALSE(awaits_backup());
  EXPECT_TRUE(runs({{{"CREATE TABLE t(x)"}}}));
  EXPECT_FALSE(put({.file = 0, .bytes = 0, .is_awaited = true}).ok());
  EXPECT_TRUE(runs(kClientInsert));
}

}  // namespace
}  // namespace rqlite::replica
