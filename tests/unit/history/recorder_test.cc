#include "services/history/recorder.h"

#include <gmock/gmock.h>

#include <cerrno>

#include "common/base/disk_space.h"
#include "fakes/seeds.h"
#include "history/recorded_node.h"
#include "services/history/stopped_node.h"

namespace rqlite::history {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;
using testing::IsEmpty;
using RecorderTest = RecordedNodeTest;

// Has each kind of snapshot, and of an interval's end.
Status live_eventfully(RecordedNode& node) {
  for (const char* sql : {"CREATE TABLE t AS SELECT hex(randomblob(5000)) v",
                          "UPDATE t SET v = hex(randomblob(5000))", "DELETE FROM t; VACUUM"}) {
    RETURN_IF_ERROR(node.apply(sql_entry(sql)));
    RETURN_IF_ERROR(node.machine->begin_snapshot());
    RETURN_IF_ERROR(node.apply(sql_entry("INSERT INTO t VALUES(random())")));
    RETURN_IF_ERROR(node.machine->snapshot());
    node.clock.advance(node.index() < 5 ? 6h : 3h);
    node.recorder->work();
  }
  RETURN_IF_ERROR(node.apply(sql_entry("INSERT INTO t VALUES(random())")));
  RETURN_IF_ERROR(node.apply(replica::replacement_by("CREATE TABLE t(v)")));
  RETURN_IF_ERROR(node.apply(sql_entry("INSERT INTO t VALUES(random())")));
  RETURN_IF_ERROR(node.machine->snapshot());
  return node.start();
}

void begin_with_slow_snapshots(RecordedNode& node) {
  node.machine_options.helper_is_slow = true;
  node.machine_options.snapshots.held_bytes_max = 0;
  ASSERT_EQ(node.start().text(), "");
}

// A disk that freezes, as in a power cut, costs no history. An error may cost all of it.
void fail_at_each_operation(bool freezes) {
  RecordedNode sound;
  begin_with_slow_snapshots(sound);
  const std::uint64_t first = sound.files.operations();
  ASSERT_EQ(live_eventfully(sound).text(), "");
  int survived = 0;
  for (std::uint64_t step = 0; step < sound.files.operations() - first; step += steps_apart()) {
    SCOPED_TRACE(step);
    RecordedNode node;
    begin_with_slow_snapshots(node);
    freezes ? node.files.freeze_after(step) : node.files.fail_after(step, EIO);
    const bool went_on = live_eventfully(node).ok();
    node.stop();
    Random random(step);
    node.files.crash(SimFileSystem::any_crash(random), random);
    node.contents = sound.contents;
    if (auto stopped = open_stopped_node(node.files, "/data", false); stopped.ok())
      node.check_all(**stopped);
    ASSERT_EQ(node.start().text(), "");
    const bool has_all = node.check_all() == node.log.size();
    ASSERT_TRUE(has_all || !freezes);
    if (went_on && !has_all) survived++;
  }
  EXPECT_TRUE(freezes || survived > 0) << "an error of history does not stop writes";
}

TEST(RecorderCrashTest, KeepsEveryStateAfterAPowerCutAtAnyOperation) {
  fail_at_each_operation(true);
}

TEST(RecorderCrashTest, IsExactOrGoneAfterAnErrorAtAnyOperation) { fail_at_each_operation(false); }

TEST_F(RecorderTest, RetentionOfZeroKeepsNothing) {
  options.retention = Nanos(0);
  restart();
  write(kRewrite);
  snapshot();
  EXPECT_THAT(past(index()), HasSubstr("the flag -history is 0"));
  EXPECT_THAT(*files.list("/data/history"), IsEmpty());
}

TEST_F(RecorderTest, IdleNodeDropsWhatHasExpired) {
  const std::uint64_t at = write("DELETE FROM t");
  snapshot();
  clock.advance(Recorder::kDefaultRetention - 1s);
  recorder->work();
  EXPECT_EQ(past(at - 1), contents[at - 1]);
  clock.advance(1s);
  recorder->work();
  EXPECT_THAT(past(at - 1), HasSubstr("does not reach back so far"));
  EXPECT_EQ(past(at), contents[at]);
  EXPECT_LT(recorder->report().bytes, 200U);
  EXPECT_EQ(recorder->report().shrinks, 0U);
}

TEST_F(RecorderTest, AsksForASnapshotToEndAnOldInterval) {
  write(kRewrite);
  EXPECT_FALSE(recorder->work());
  clock.advance(6h);
  EXPECT_TRUE(recorder->work());
}

TEST_F(RecorderTest, DropsTheOldestIntervalsToStayInItsBudget) {
  options.bytes_max = 400'000;
  restart();
  for (int i = 0; i < 5; i++) {
    write(kRewrite);
    next_interval();
    EXPECT_LE(recorder->report().bytes, options.bytes_max);
  }
  EXPECT_EQ(check_all(), 3U);
  EXPECT_EQ(recorder->report().discards, 0U);
  EXPECT_GT(recorder->report().shrinks, 0U);
}

TEST_F(RecorderTest, LargeWriteKeepsItsPastWhileTheDiskHasSpace) {
  const std::uint64_t at = write(kRewrite);
  files.set_capacity(files.used_bytes() + DiskSpace::margin(DiskSpace::Use::kHistory) + 200'000);
  snapshot();
  write("DELETE FROM t WHERE id = 1");
  restart();
  recorder->work();
  files.set_capacity(std::nullopt);
  EXPECT_EQ(past(at - 1), contents[at - 1]);
}

TEST_F(RecorderTest, WritesOfAnUndoPushNothingOutForADay) {
  options.bytes_max = 200'000;
  restart();
  write(UndoClaims::statement_for(400'000));
  snapshot();
  restart();
  for (int i = 0; i < 3; i++) {
    write(kRewrite);
    next_interval();
  }
  EXPECT_EQ(check_all(), contents.size());
  clock.advance(6h);
  recorder->work();
  EXPECT_LE(recorder->report().bytes, options.bytes_max);
}

TEST_F(RecorderTest, UndoGetsNeitherTheSpaceOfHistoryNorThatOfTheNextSnapshot) {
  write(kRewrite);
  files.set_capacity(files.used_bytes() + DiskSpace::margin(DiskSpace::Use::kHistory) + 100'000);
  EXPECT_EQ(recorder->allow_undo(1).code(), Code::kDiskFull);
  snapshot();
  files.set_capacity(files.used_bytes() + DiskSpace::margin(DiskSpace::Use::kHistory) + 100'000);
  EXPECT_EQ(recorder->allow_undo(110'000).code(), Code::kDiskFull);
  EXPECT_TRUE(recorder->allow_undo(90'000).ok());
}

TEST_F(RecorderTest, ShrinksAsTheDiskFillsAndBeginsAgainLater) {
  for (int i = 0; i < 4; i++) {
    write(kRewrite);
    next_interval();
  }
  const std::uint64_t bytes = recorder->report().bytes;
  files.set_capacity(files.used_bytes() + (64 << 20) + bytes);
  recorder->work();
  EXPECT_THAT(recorder->report().bytes,
              testing::AllOf(testing::Gt(bytes / 8), testing::Le(bytes * 4 / 5)));
  files.set_capacity(32 << 20);
  recorder->work();
  EXPECT_THAT(*files.list("/data/history"), IsEmpty());
  EXPECT_THAT(past(write(kRewrite)), HasSubstr("nearly full"));
  files.set_capacity(std::nullopt);
  EXPECT_TRUE(recorder->work());
  snapshot();
  write(kRewrite);
  EXPECT_EQ(check_all(), 2U);
}

TEST_F(RecorderTest, ReleasesItsSpaceOldestFirst) {
  write(kRewrite);
  next_interval();
  const std::uint64_t at = write(kRewrite);
  snapshot();
  while (recorder->report().intervals > 1) {
    const std::uint64_t taken = files.used_bytes() - recorder->spare_bytes();
    EXPECT_TRUE(recorder->release());
    EXPECT_EQ(files.used_bytes() - recorder->spare_bytes(), taken);
  }
  EXPECT_EQ(past(at - 1), contents[at - 1]);
  EXPECT_TRUE(recorder->release());
  EXPECT_EQ(recorder->spare_bytes(), 0U);
  EXPECT_FALSE(recorder->release());
}

TEST_F(RecorderTest, ErasureDeletesAllEarlierStates) {
  write(kRewrite);
  ASSERT_TRUE(apply(replica::history_is_erased()).ok());
  EXPECT_THAT(*files.list("/data/history"),
              testing::ElementsAre(interval_name(index()), kChecksumName));
  write(kRewrite);
  restart();
  EXPECT_EQ(check_all(), 2U);
}

TEST_F(RecorderTest, ErasureReachesAMemberThroughASnapshot) {
  RecordedNode leader;
  leader.log = log;
  ASSERT_TRUE(leader.start().ok());
  ASSERT_TRUE(leader.apply(replica::history_is_erased()).ok());
  ASSERT_TRUE(machine->install(leader.machine->send()).ok());
  EXPECT_THAT(*files.list("/data/history"),
              testing::ElementsAre(interval_name(index()), kChecksumName));
}

TEST_F(RecorderTest, MissingOrShortenedIntervalEndsHistoryThere) {
  for (const bool is_missing : {true, false}) {
    write(kRewrite);
    snapshot();
    const Interval cut = recorder->catalog()->intervals.back();
    for (int i = 0; i < 2; i++) {
      write(kRewrite);
      next_interval();
    }
    stop();
    ASSERT_TRUE((is_missing
                     ? files.remove(cut.path)
                     : (*files.open(cut.path, FileSystem::Open::kExisting))->truncate(cut.bytes))
                    .ok());
    restart();
    EXPECT_EQ(check_all(), 2U);
  }
}

// Writes the main file of a stopped node again, later than all other files.
void rewrite_main(RecordedNode& node, const std::function<void(Bytes&)>& change) {
  Bytes content = *node.files.read_file("/data/db.sqlite");
  change(content);
  node.clock.advance(1s);
  node.files.set_time(node.clock.wall_now());
  ASSERT_TRUE(node.files.replace_file("/data/db.sqlite", content).ok());
  node.files.set_time({});  // this disk takes opening the snapshot record for a change
}

TEST_F(RecorderTest, IsDiscardedIfAnotherProgramHasChangedTheDatabase) {
  stop();
  rewrite_main(*this, [](Bytes& content) { content.back() ^= 1; });
  // Also if a copy has made the snapshot record the newest file.
  files.set_time(clock.wall_now() + 1s);
  EXPECT_THAT(open_stopped_node(files, "/data", false).status().text(), HasSubstr("was modified"));
  restart();
  EXPECT_EQ(recorder->report().oldest_index, index());
}

TEST_F(RecorderTest, SurvivesACopyOfTheDirectoryAfterEachKindOfChange) {
  machine_options.helper_is_slow = true;
  machine_options.snapshots.held_bytes_max = 0;
  restart();
  for (const replica::TestEntry& entry :
       {sql_entry(kRewrite), sql_entry("INSERT INTO t(v) VALUES(randomblob(900000))"),
        sql_entry("UPDATE t SET v = randomblob(800000) WHERE id = 41"),
        sql_entry("DELETE FROM t WHERE id > 5; VACUUM"), replica::new_term(),
        replica::replacement_by("CREATE TABLE t(id INTEGER PRIMARY KEY, v)")}) {
    ASSERT_TRUE(apply(entry).ok());
    ASSERT_TRUE(machine->begin_snapshot().ok());
    write("INSERT INTO t(v) VALUES(randomblob(9000))");
    snapshot();
    stop();
    rewrite_main(*this, [](Bytes&) {});
    EXPECT_TRUE(open_stopped_node(files, "/data", false).ok());
    restart();
  }
  EXPECT_EQ(check_all(), contents.size());
}

TEST_F(RecorderTest, TrustsOnlyTheTimeOfTheMainFileWithoutAChecksum) {
  stop();
  ASSERT_TRUE(files.remove("/data/history/checksum").ok());
  EXPECT_TRUE(open_stopped_node(files, "/data", false).ok());
  rewrite_main(*this, [](Bytes&) {});
  EXPECT_THAT(open_stopped_node(files, "/data", false).status().text(), HasSubstr("is newer"));
}

TEST_F(RecorderTest, DivergedMemberHasNoneUntilItsDatabaseIsReplaced) {
  recorder->on_diverged();
  write(kRewrite);
  snapshot();
  EXPECT_THAT(past(index()), HasSubstr("differs from that of the other members"));
  ASSERT_TRUE(machine->install(machine->send()).ok());
  EXPECT_EQ(check_all(), 1U);
}

TEST_F(RecorderTest, DigestDependsOnTheLastWriteAlone) {
  const std::uint64_t at = write(kRewrite);
  const Digest digest = *recorder->catalog()->digest_at(at);
  EXPECT_FALSE(digest.is_random());
  EXPECT_NE(digest, *recorder->catalog()->digest_at(at - 1));
  ASSERT_TRUE(apply(replica::new_term()).ok());
  snapshot();
  restart();
  EXPECT_EQ(*recorder->catalog()->digest_at(index()), digest);
}

TEST_F(RecorderTest, ReportsFilesThatAnErasureCouldNotDelete) {
  snapshot::ReplicatedState state = machine->machine().now().state;
  state.history_erased_at = raft::Index(index());
  files.fail_after(0, EIO);
  recorder->on_applied({}, state.history_erased_at, state, {});
  EXPECT_FALSE(recorder->report().deletion.ok());
  EXPECT_EQ(files.list("/data/history")->size(), 1U);
}

TEST(RecorderStartTest, AsksForASnapshotOnceTheClusterHasLevelFour) {
  RecordedNode node;
  node.log = {replica::level_rises(command::kThirdLevel)};
  ASSERT_TRUE(node.start().ok());
  EXPECT_FALSE(node.recorder->work());
  ASSERT_TRUE(node.apply(replica::level_rises(command::kFourthLevel)).ok());
  EXPECT_TRUE(node.recorder->work());
}

}  // namespace
}  // namespace rqlite::history
