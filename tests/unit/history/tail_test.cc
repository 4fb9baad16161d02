#include "services/history/tail.h"

#include <gmock/gmock.h>

#include "fakes/seeds.h"
#include "history/recorded_node.h"
#include "services/history/stopped_node.h"

namespace rqlite::history {
namespace {

using testing::HasSubstr;

// Has three writes after its last snapshot, and no quorum at its next start.
class TailTest : public RecordedNodeTest {
 public:
  void SetUp() override {
    RecordedNodeTest::SetUp();
    write(kRewrite);
    snapshot();
    first_ = write(kRewrite);
    write("DELETE FROM t WHERE id > 20");
    last_ = write(kRewrite);
    has_quorum = false;
  }

 protected:
  std::uint64_t last_in_history() { return recorder->catalog()->last(); }
  bool has_file() { return *files.exists("/data/history/tail"); }

  std::uint64_t first_ = 0;
  std::uint64_t last_ = 0;
};

TEST_F(TailTest, StaysThroughStartsWithoutAQuorum) {
  const std::size_t listed = list().writes.size();
  for (int i = 0; i < 2; i++) {
    restart();
    EXPECT_EQ(check_all(), contents.size());
    EXPECT_EQ(list().writes.size(), listed);
    stop();
    EXPECT_EQ(check_all(**open_stopped_node(files, "/data", false)), contents.size());
  }
}

TEST_F(TailTest, StaysWhileTheLogBringsItAgain) {
  const std::size_t listed = list().writes.size();
  for (std::uint64_t at = first_; at <= last_; at++) {
    restart();
    ASSERT_TRUE(catch_up(at - 1).ok());
    EXPECT_EQ(list().writes.size(), listed);
    at % 2 == 0 ? next_interval() : snapshot();
    EXPECT_EQ(check_all(), contents.size());
    EXPECT_EQ(has_file(), at < last_);
  }
}

TEST_F(TailTest, HasWritesThatWereStoredBeforeTheSeal) {
  machine_options.helper_is_slow = true;
  machine_options.snapshots.held_bytes_max = 0;
  restart();
  ASSERT_TRUE(catch_up(log.size()).ok());
  ASSERT_TRUE(machine->begin_snapshot().ok());
  write(kRewrite);
  while (machine->snapshotter().counters().checkpoints == 0) {
    machine->run_helper();
    if (machine->snapshotter().counters().checkpoints == 0) (void)machine->poll();
  }
  restart();
  EXPECT_EQ(index(), last_);
  EXPECT_EQ(check_all(), contents.size());
}

TEST_F(TailTest, SurvivesAPowerCutAtAnyOperationOfAStart) {
  stop();
  const std::uint64_t before = files.operations();
  restart();
  for (std::uint64_t step = 0; step < files.operations() - before; step += steps_apart()) {
    SCOPED_TRACE(step);
    RecordedNode node;
    node.log = log;
    node.contents = contents;
    ASSERT_TRUE(node.start().ok());
    ASSERT_TRUE(node.machine->snapshot().ok());
    node.write(kRewrite);
    const std::string newest = node.recorder->catalog()->intervals.back().path;
    node.stop();
    ASSERT_TRUE((*node.files.open(newest, FileSystem::Open::kExisting))->sync_data().ok());
    node.has_quorum = false;
    node.files.freeze_after(step);
    (void)node.start();
    node.stop();
    Random random(step);
    node.files.crash(SimFileSystem::any_crash(random), random);
    ASSERT_TRUE(node.start().ok());
    EXPECT_EQ(node.past(last_ + 1), node.contents[last_ + 1]);
  }
}

TEST_F(TailTest, GoesIfTheLogHasOtherEntries) {
  for (const replica::TestEntry& other : {replica::new_term(), sql_entry("DELETE FROM t")}) {
    restart();
    ASSERT_GT(last_in_history(), first_);
    ASSERT_TRUE(catch_up(first_ - 1).ok());
    const std::uint64_t revision = recorder->report().revision;
    log.resize(first_ - 1);
    ASSERT_TRUE(apply(other).ok());
    EXPECT_EQ(last_in_history(), first_ + 1);
    EXPECT_NE(recorder->report().revision, revision);
    write(kRewrite);
    EXPECT_EQ(check_all(), contents.size());
  }
}

TEST_F(TailTest, GoesIfAnotherEngineWillApplyIt) {
  options.engine.sqlite = "3.56";
  restart();
  EXPECT_EQ(last_in_history(), first_ - 1);
  EXPECT_FALSE(has_file());
}

TEST_F(TailTest, Expires) {
  restart();
  clock.advance(std::chrono::hours(24 * 365 * 100));
  recorder->work();
  EXPECT_FALSE(has_file());
}

TEST_F(TailTest, StaysReadableForAJobThatHasBegun) {
  restart();
  const Catalog catalog = *recorder->catalog();
  ASSERT_TRUE(catch_up(log.size()).ok());
  recorder->work();
  EXPECT_FALSE(has_file());
  EXPECT_EQ(list_writes(catalog, {}, progress)->writes.size(), list().writes.size());
}

TEST_F(TailTest, LacksTheWritesOfARecoveryThatFails) {
  stop();
  recorder = std::make_unique<Recorder>(options, files, clock);
  recorder->before_recovery();
  machine_options.observer = recorder.get();
  machine = std::make_unique<replica::MachineOnDisk>(files, machine_options);
  ASSERT_TRUE(machine->open().ok());
  ASSERT_TRUE(catch_up(log.size()).ok());
  ASSERT_TRUE(machine->apply(sql_entry("DROP TABLE t")).ok());
  restart();
  EXPECT_THAT(past(last_ + 1), HasSubstr("there is no write"));
  EXPECT_EQ(check_all(), contents.size());
}

}  // namespace
}  // namespace rqlite::history
