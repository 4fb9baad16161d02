#include "services/history/past_state.h"

#include <gmock/gmock.h>

#include <functional>

#include "fakes/captured_log.h"
#include "fakes/random_statements.h"
#include "fakes/seeds.h"
#include "history/recorded_node.h"
#include "services/history/stopped_node.h"

namespace rqlite::history {
namespace {

using testing::HasSubstr;
using PastStateTest = RecordedNodeTest;

void write_anything(RecordedNode& node, std::uint64_t seed) {
  Random random(seed);
  node.machine_options.foreign_keys = node.options.engine.foreign_keys = seed % 2 == 0;
  node.machine_options.helper_is_slow = true;
  node.machine_options.snapshots.held_bytes_max = 0;
  if (seed % 3 == 0) node.machine_options.group_max = 0;
  ASSERT_EQ(node.start().text(), "");
  ASSERT_EQ(node.apply(replica::RandomStatements::schema()).text(), "");
  replica::RandomStatements statements(seed);
  for (int i = 0; i < 100; i++) {
    ASSERT_EQ(node.apply(statements.entry()).text(), "");
    node.clock.advance(std::chrono::minutes(random.below(100)));
    ASSERT_TRUE(!random.chance(0.2) || node.machine->begin_snapshot().ok());
    if (random.chance(0.3)) node.recorder->work();
    if (!random.chance(0.03)) continue;
    node.stop();
    node.files.crash(SimFileSystem::any_crash(random), random);
    ASSERT_EQ(node.start().text(), "");
  }
}

TEST(RandomPastTest, EachStateEqualsWhatTheDatabaseWas) {
  for (const std::uint64_t seed : seeds(4)) {
    const CurrentSeed current(seed);
    SCOPED_TRACE(seed);
    RecordedNode node;
    ASSERT_NO_FATAL_FAILURE(write_anything(node, seed));
    ASSERT_EQ(node.check_all(), node.contents.size());
    // Request by request, across all intervals.
    const std::unique_ptr<PastState> state = *node.open(*node.recorder, {3, 0});
    const Status read =
        node.recorder->catalog()->read(2, UINT64_MAX, [&](const Entry& entry) -> Result<bool> {
          for (std::uint32_t i = 1; i <= entry.requests.size(); i++) {
            RETURN_IF_ERROR(state->advance({entry.header.index, i}, node.progress));
          }
          EXPECT_EQ(replica::dump_database(state->path(), node.vfs.name()),
                    node.contents[entry.header.index]);
          return true;
        });
    ASSERT_EQ(read.text(), "");
  }
}

TEST_F(PastStateTest, BaseIsIdenticalAfterTheFileHasShrunkAndGrown) {
  const Bytes before = *files.read_file("/data/db.sqlite");
  const Point point{index() + 1, 0};
  for (const char* sql : {"DROP TABLE t", "VACUUM", kFill, kRewrite}) {
    write(sql);
    next_interval();
    EXPECT_TRUE(*files.read_file((*open(*recorder, point))->path()) == before) << sql;
  }
}

TEST_F(PastStateTest, SavesPagesBeyondTheFirstRegionOfTheWalIndex) {
  clock.advance(std::chrono::hours(6));  // so that an interval begins after the next write
  write("CREATE TABLE big AS SELECT zeroblob(17000000) AS b");
  snapshot();
  const Bytes before = *files.read_file("/data/db.sqlite");
  ASSERT_TRUE(machine->apply(sql_entry("UPDATE big SET b = randomblob(17000000)")).ok());
  snapshot();
  EXPECT_TRUE(*files.read_file((*open(*recorder, {index(), 0}))->path()) == before);
}

TEST_F(PastStateTest, IsExactIfASnapshotChangesTheFileDuringTheCopy) {
  struct Busy final : Source {
    Result<Catalog> catalog() override { return get(); }
    std::function<Result<Catalog>()> get;
  } busy;
  busy.get = [this] {
    Result<Catalog> catalog = recorder->catalog();
    write(kRewrite);
    next_interval();
    return catalog;
  };
  const std::uint64_t at = write("DELETE FROM t WHERE id = 1");
  EXPECT_EQ(past(busy, {at + 1, 0}), contents[at]);
}

TEST_F(PastStateTest, StopsInsideABatch) {
  ASSERT_TRUE(apply({{{"DELETE FROM t"}},
                     {{"INSERT INTO t VALUES(1, 'a')"}},
                     {{"INSERT INTO t VALUES(2, 'b')"}}})
                  .ok());
  EXPECT_THAT(past(*recorder, {index(), 2}), testing::EndsWith("t:\n1|a|\n"));
}

TEST_F(PastStateTest, ReachesBothSidesOfALoad) {
  write(kRewrite);
  ASSERT_TRUE(apply(replica::replacement_by("CREATE TABLE other(x)")).ok());
  const std::uint64_t load = index();
  write("INSERT INTO other VALUES(1)");
  EXPECT_EQ(check_all(), contents.size());
  restart();
  EXPECT_EQ(check_all(), contents.size());
  EXPECT_TRUE(list().writes.at(1).is_load);
  EXPECT_THAT((*open(*recorder, {load, 0}))->advance({load + 1, 0}, progress).text(),
              HasSubstr("is a load"));
}

TEST_F(PastStateTest, SnapshotOfAnotherMemberLeavesAGap) {
  RecordedNode leader;
  leader.log = log;
  ASSERT_TRUE(leader.start().ok());
  const std::uint64_t missed = leader.write(kRewrite);
  const std::uint64_t last = leader.write(kRewrite);
  leader.snapshot();
  ASSERT_TRUE(machine->install(leader.machine->send()).ok());
  EXPECT_EQ(check_all(), contents.size());
  EXPECT_THAT(past(missed), HasSubstr("lacks the writes 4 to 5"));
  EXPECT_EQ(past(last), leader.contents[last]);
}

TEST_F(PastStateTest, AnotherSqliteOpensOnlyBases) {
  const std::uint64_t middle = write(kRewrite);
  const std::uint64_t last = write(kRewrite);
  snapshot();
  options.engine = {"v2", "3.56", {}};
  restart();
  EXPECT_EQ(past(last), contents[last]);
  EXPECT_THAT(past(middle), HasSubstr("Use release v1"));
  inexact = true;
  EXPECT_EQ(past(middle), contents[middle]);
}

TEST_F(PastStateTest, ReplayStopsWhereAnEffectDiffersOrWarnsIfItMayBeInexact) {
  const std::uint64_t at = write("DELETE FROM t");
  const Catalog catalog = *recorder->catalog();
  const auto replay_on_empty_table = [&](const std::string& path, bool may_be_inexact) {
    EXPECT_TRUE(files.replace_file(path, replica::image_of("CREATE TABLE t(x)")).ok());
    const auto replayer = *Replayer::open(path, catalog.intervals.back().base,
                                          {.connection = {.base_vfs = vfs.name()},
                                           .engine = options.engine,
                                           .inexact = may_be_inexact});
    const auto add = [&](const Entry& entry) {
      return replayer->add(entry, Replayer::kNoEnd, progress).ok();
    };
    EXPECT_TRUE(catalog.read(at - 1, at, add).ok());
    return replayer->finish(progress);
  };
  EXPECT_THAT(replay_on_empty_table("/data/exact", false).text(),
              HasSubstr("write 4 gave 40 rows"));
  CapturedLog warnings;
  EXPECT_EQ(replay_on_empty_table("/data/inexact", true).text(), "");
  EXPECT_THAT(warnings.lines(), ::testing::Contains(HasSubstr("write 4 gave 40 rows")));
}

TEST_F(PastStateTest, CorruptFileGivesAnErrorThatNamesIt) {
  const std::uint64_t at = write("UPDATE t SET v = 1 WHERE id = 1");
  write("UPDATE t SET v = 2 WHERE id = 30");
  snapshot();
  const Interval interval = recorder->catalog()->intervals.back();
  const Bytes good = *files.read_file(interval.path);
  const auto file = *files.open(interval.path, FileSystem::Open::kExisting);
  for (std::size_t i = encode_base(interval.base).size(); i < good.size() - Seal::kBytes;
       i += i < 400 ? 3 : 997) {
    ASSERT_TRUE(file->write(i, Bytes(1, static_cast<char>(~good[i]))).ok());
    EXPECT_THAT(past(at), HasSubstr(interval.path)) << i;
    ASSERT_TRUE(file->write(0, good).ok());
  }
}

TEST_F(PastStateTest, CancelledOrTooLargeCopyLeavesNoFile) {
  progress.cancel();
  EXPECT_EQ(past(index()), "cancelled");
  files.set_capacity(100 << 20);
  EXPECT_THAT(past(index()), HasSubstr("of free disk space"));
  EXPECT_THAT(*files.list("/data/scratch"), testing::IsEmpty());
}

TEST_F(PastStateTest, StoppedNodeHasTheWritesAfterItsSnapshot) {
  write(kRewrite);
  snapshot();
  write(kRewrite);
  stop();
  EXPECT_EQ(check_all(**open_stopped_node(files, "/data", false)), contents.size());
}

}  // namespace
}  // namespace rqlite::history
