#include "storage/replica/recovery/last_members.h"

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "common/base/check.h"
#include "common/base/worker.h"
#include "fakes/sim_file_system.h"
#include "fakes/sim_vfs.h"
#include "fakes/temporary_folder.h"
#include "storage/raft/segment_log.h"
#include "storage/replica/store.h"
#include "storage/replica/store_options.h"
#include "storage/snapshot/recovery.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

// Finds the last membership change of a log.
class LastChange final : public raft::LogReplay {
 public:
  void entry(const raft::EntryView& entry) override {
    if (entry.kind == raft::EntryKind::kChange) index = entry.index;
  }
  void restart() override {}

  raft::Index index;
};

// A node that is alone adds a read-only member, and stops: with a snapshot of that if it has
// patience.
class StoppedNode {
 public:
  explicit StoppedNode(std::chrono::nanoseconds patience) {
    Store::Options options;
    options.directory = folder_.path();
    options.node_id = "n1";
    options.raft_address = "a:1";
    options.connection.base_vfs = vfs_.name();
    options.on_failure = [](const Status&) {};
    auto store = Store::open(std::move(options), files_, clock_);
    CHECK(store.ok());
    while (!(*store)->member().is_ready()) std::this_thread::yield();
    std::promise<Status> changed;
    (*store)->member().change_members(raft::ChangeKind::kAddLearner,
                                      {raft::RaftId(2), {"n2", "b:1", false}},
                                      [&](const Status& status) { changed.set_value(status); });
    EXPECT_TRUE(changed.get_future().get().ok());
    cluster_id = (*store)->member().cluster_id();
    self = (*store)->member().raft_id();
    (*store)->close(patience);
  }

  // Makes the log that of a member whose change was not committed, and replaced by a later leader.
  void replace_change() {
    const snapshot::SnapshotRecord record = *snapshot::read_snapshot_record(files_, paths_);
    const raft::Snapshot snapshot{record.index, record.term, record.conf_state, {}};
    InlineExecutor executor;
    LastChange change;
    raft::RecoveredLog recovered;
    const auto log = raft::SegmentLog::open(files_, executor, {.directory = paths_.log()}, snapshot,
                                            change, recovered);
    ASSERT_TRUE(log.ok());
    ASSERT_GT(change.index, record.index);
    const raft::Term later(recovered.hard_state->term.value() + 1);
    const raft::EntryView empty{change.index, later, raft::EntryKind::kNormal, ""};
    ASSERT_TRUE((*log)->reserve(1, 0).ok());
    ASSERT_TRUE((*log)->append(raft::HardState{later, {}, record.index}, {&empty, 1}).ok());
  }
  Result<LastMembers> read() { return read_last_members(files_, paths_, self); }

  std::string cluster_id;
  raft::RaftId self;

 private:
  const TemporaryFolder folder_{"last-members"};
  const snapshot::DatabaseFiles paths_{folder_.path()};
  const SystemClock clock_;
  SimFileSystem files_;
  SimVfs vfs_{files_};
};

TEST(LastMembersTest, MembershipChangesInLogAndSnapshotCount) {
  for (const std::chrono::nanoseconds patience : {0s, 10s}) {
    StoppedNode node(patience);
    const auto last = node.read();
    ASSERT_TRUE(last.ok()) << last.error().text();
    EXPECT_EQ(last->cluster_id, node.cluster_id);
    EXPECT_EQ(last->membership.entries().size(), 2u);
    EXPECT_TRUE(last->membership.find(node.self)->votes);
    ASSERT_TRUE(last->membership.contains(raft::RaftId(2)));
    EXPECT_EQ(last->membership.find(raft::RaftId(2))->member.raft_address, "b:1");
  }
}

TEST(LastMembersTest, ChangeThatALaterLeaderReplacedDoesNotCount) {
  StoppedNode node(0s);
  node.replace_change();
  const auto last = node.read();
  ASSERT_TRUE(last.ok()) << last.error().text();
  EXPECT_FALSE(last->membership.contains(raft::RaftId(2)));
}

}  // namespace
}  // namespace rqlite::replica
