#include "storage/snapshot/snapshotter.h"

#include <gtest/gtest.h>

#include "snapshot/snapshotter_fixture.h"
#include "storage/snapshot/wal_format.h"

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;

TEST_F(SnapshotterTest, MainFileHoldsEverythingUpToTheSnapshotAndNothingMore) {
  MachineOnDisk machine(files_, in_two_steps());
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  ASSERT_TRUE(machine.apply(insert_row(1)).ok());
  ASSERT_TRUE(machine.snapshot().ok());
  EXPECT_EQ(machine.snapshot_index(), 2u);
  ASSERT_TRUE(machine.apply(insert_row(2)).ok());
  machine.close();
  // A restart discards the WAL and leaves the snapshot.
  ASSERT_TRUE(machine.open().ok());
  EXPECT_EQ(machine.index(), 2u);
  EXPECT_EQ(machine.dump(), expected({kCreate, insert_row(1)}));
}

TEST_F(SnapshotterTest, WalStartsAgainAfterASnapshot) {
  MachineOnDisk machine(files_, in_two_steps());
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  for (int i = 0; i < 50; i++) ASSERT_TRUE(machine.apply(insert_row(i)).ok());
  const std::uint64_t frames = machine.writer().connection().wal_position().frames;
  ASSERT_TRUE(machine.snapshot().ok());
  ASSERT_TRUE(machine.apply(insert_row(99)).ok());
  EXPECT_LT(machine.writer().connection().wal_position().frames, frames / 4);
}

TEST_F(SnapshotterTest, SnapshotWithoutChangesReportsNothingNew) {
  MachineOnDisk machine(files_, in_two_steps());
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  ASSERT_TRUE(machine.snapshot().ok());
  bool nothing_new = false;
  machine.snapshotter().request(
      [&](const snapshot::Snapshotter::Outcome& outcome) { nothing_new = outcome.nothing_new; });
  ASSERT_TRUE(machine.poll().ok());
  EXPECT_TRUE(nothing_new);
}

// Entries without writes advance the snapshot. The WAL then still holds its old frames, and the
// next write restarts it, which no guard could prevent.
TEST_F(SnapshotterTest, EntriesThatWriteNothingAdvanceTheSnapshot) {
  MachineOnDisk machine(files_, in_two_steps());
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  ASSERT_TRUE(machine.snapshot().ok());
  const TestEntry failing = {{{"INSERT INTO nowhere VALUES(1)"}}};
  for (int i = 0; i < 3; i++) ASSERT_TRUE(machine.apply(failing).ok());
  ASSERT_TRUE(machine.snapshot().ok());
  EXPECT_EQ(machine.snapshot_index(), 4u);
  for (int i = 0; i < 20; i++) ASSERT_TRUE(machine.apply(insert_row(i)).ok());
  ASSERT_TRUE(machine.snapshot().ok());
  machine.close();
  ASSERT_TRUE(machine.open().ok());
  EXPECT_EQ(machine.index(), 24u);
  EXPECT_EQ(machine.dump().substr(0, 3), "ok|");
}

TEST_F(SnapshotterTest, IsTakenWhenEnoughEntriesOrBytesCameAndTheIntervalIsOver) {
  MachineOnDisk::Options options = in_two_steps();
  options.snapshots.entries_max = 5;
  options.snapshots.interval = 10s;
  MachineOnDisk machine(files_, options);
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  for (int i = 0; i < 10; i++) ASSERT_TRUE(machine.apply(insert_row(i)).ok());
  EXPECT_EQ(machine.snapshot_index(), 0u);
  machine.clock().advance(10s);
  ASSERT_TRUE(machine.poll().ok());
  EXPECT_EQ(machine.snapshot_index(), 11u);
}

TEST_F(SnapshotterTest, WriteThatRestartsTheWalAtItsOldSizeEndsTheIdleTime) {
  MachineOnDisk machine(files_, {.snapshots = {.idle_max = 1min}});
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply_batch({kCreate, insert_row(1)}).ok());
  for (std::uint64_t taken = 1; taken <= 3; taken++) {
    machine.clock().advance(1min);
    ASSERT_TRUE(machine.poll().ok());
    ASSERT_TRUE(machine.apply({{{"UPDATE t SET v = v + 1"}}}).ok());
    machine.clock().advance(30s);
    ASSERT_TRUE(machine.poll().ok());
    EXPECT_EQ(machine.snapshotter().counters().taken, taken);
  }
}

TEST_F(SnapshotterTest, LargeWalCausesSnapshotBeforeInterval) {
  MachineOnDisk::Options options = in_two_steps();
  options.snapshots.urgent_wal_bytes = 64 * 1024;
  MachineOnDisk machine(files_, options);
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  for (int i = 0; i < 200; i++) ASSERT_TRUE(machine.apply(insert_row(i)).ok());
  EXPECT_GT(machine.snapshot_index(), 100u);
  EXPECT_LT(wal_bytes(), 256u * 1024);
}

TEST_F(SnapshotterTest, ALargeWalShrinksInPiecesOnceItRestarted) {
  MachineOnDisk::Options options = in_two_steps();
  options.snapshots.wal_bytes_kept = 40'000;
  options.snapshots.wal_bytes_freed_at_once = 100'000;
  MachineOnDisk machine(files_, options);
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  std::vector<TestEntry> entries = {kCreate};
  for (int i = 0; i < 100; i++)
    ASSERT_TRUE(machine.apply(entries.emplace_back(insert_row(i))).ok());
  const std::uint64_t large = wal_bytes();
  ASSERT_GT(large, 300'000u);
  ASSERT_TRUE(machine.snapshot().ok());
  machine.clock().advance(100ms);
  ASSERT_TRUE(machine.poll().ok());
  EXPECT_EQ(wal_bytes(), large);  // a reader may still need all of it
  ASSERT_TRUE(machine.apply(entries.emplace_back(insert_row(100))).ok());
  EXPECT_EQ(wal_bytes(), large - 100'000 / 32);
  machine.clock().advance(1s);  // without a write
  for (int i = 0; i < 10; i++) {
    EXPECT_LE(machine.snapshotter().due(), machine.clock().now() + 50ms);
    machine.clock().advance(50ms);
    ASSERT_TRUE(machine.poll().ok());
    if (wal_bytes() == 40'000) break;
  }
  EXPECT_EQ(wal_bytes(), 40'000u);
  EXPECT_EQ(machine.dump(), expected(entries));
}

// A reader with an old view blocks the checkpoint. Nothing is lost, and it is retried.
TEST_F(SnapshotterTest, ReaderDelaysSnapshotWithoutLoss) {
  MachineOnDisk machine(files_, in_two_steps());
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  ASSERT_TRUE(machine.apply(insert_row(1)).ok());
  std::vector<TestEntry> entries = {kCreate, insert_row(1)};
  {
    auto reader =
        sqlite::Connection::open_reader(machine.paths().main(), false, machine.vfs_name());
    ASSERT_TRUE(reader.ok());
    ASSERT_TRUE((*reader)->execute("BEGIN; SELECT count(*) FROM t").ok());
    for (int i = 2; i < 30; i++) {
      entries.push_back(insert_row(i));
      ASSERT_TRUE(machine.apply(entries.back()).ok());
    }
    EXPECT_EQ(machine.snapshot().code(), Code::kUnavailable);
    EXPECT_EQ(machine.snapshotter().counters().blocked, 1u);
    for (int i = 30; i < 40; i++) {
      entries.push_back(insert_row(i));
      ASSERT_TRUE(machine.apply(entries.back()).ok());
    }
    machine.clock().advance(1s);
    EXPECT_EQ(machine.snapshot().code(), Code::kUnavailable);
    ASSERT_TRUE((*reader)->execute("ROLLBACK").ok());
  }
  machine.clock().advance(1s);
  ASSERT_TRUE(machine.snapshot().ok());
  EXPECT_EQ(machine.snapshot_index(), entries.size());
  machine.close();
  ASSERT_TRUE(machine.open().ok());
  EXPECT_EQ(machine.dump(), expected(entries));
}

TEST_F(SnapshotterTest, ReadsEndWhenTheWalGrowsTooLargeBehindThem) {
  MachineOnDisk::Options options = in_two_steps();
  options.snapshots.wal_bytes_for_reads = 100'000;
  MachineOnDisk machine(files_, options);
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  auto reader = sqlite::Connection::open_reader(machine.paths().main(), false, machine.vfs_name());
  ASSERT_TRUE(reader.ok());
  ASSERT_TRUE((*reader)->execute("BEGIN; SELECT count(*) FROM t").ok());
  ASSERT_TRUE(machine.apply(insert_row(1)).ok());
  EXPECT_EQ(machine.snapshot().code(), Code::kUnavailable);
  EXPECT_EQ(machine.reads_ended(), 0);
  for (int i = 0; i < 60; i++) ASSERT_TRUE(machine.apply(insert_row(i)).ok());
  machine.clock().advance(1s);
  EXPECT_EQ(machine.snapshot().code(), Code::kUnavailable);
  EXPECT_EQ(machine.reads_ended(), 1);
}

// The reader stands for one of another process, which nobody can end.
TEST_F(SnapshotterTest, DatabaseMovesToNewFilesWhenAnotherProgramBlocksALargeWal) {
  MachineOnDisk::Options options = in_two_steps();
  options.snapshots.wal_bytes_for_reads = 100'000;
  options.snapshots.urgent_wal_bytes = 50'000;
  MachineOnDisk machine(files_, options);
  ASSERT_TRUE(machine.open().ok());
  std::vector<TestEntry> entries = {kCreate};
  ASSERT_TRUE(machine.apply(kCreate).ok());
  const auto apply_some = [&] {
    for (int i = 0; i < 60; i++) {
      const Status applied = machine.apply(entries.emplace_back(insert_row(i)));
      ASSERT_TRUE(applied.ok()) << applied.text();
    }
  };
  auto reader = sqlite::Connection::open_reader(machine.paths().main(), false, machine.vfs_name());
  ASSERT_TRUE(reader.ok());
  const auto rows_seen = [&reader] {
    sqlite::Error error;
    std::string_view sql = "SELECT count(*) FROM t";
    sqlite::Statement statement = (*reader)->prepare(sql, false, error);
    EXPECT_EQ(statement.step(error), sqlite::Statement::Step::kRow);
    return statement.column(0).integer;
  };
  ASSERT_TRUE((*reader)->execute("BEGIN; SELECT count(*) FROM t").ok());
  apply_some();
  machine.clock().advance(1s);
  apply_some();
  EXPECT_EQ(machine.snapshotter().counters().moved, 0u);  // it may be a read of this node
  for (int i = 0; i < 2; i++) {
    machine.clock().advance(5s);
    apply_some();
  }
  EXPECT_EQ(machine.snapshotter().counters().moved, 1u);
  EXPECT_EQ(machine.snapshotter().counters().exchanged, 0u);
  ASSERT_TRUE(machine.snapshot().ok());
  EXPECT_LT(wal_bytes(), 500'000u);
  EXPECT_EQ(rows_seen(), 0);
  EXPECT_EQ(machine.dump(), expected(entries));
  (*reader).reset();
  machine.close();
  ASSERT_TRUE(machine.open().ok());
  EXPECT_EQ(machine.index(), entries.size());
  EXPECT_EQ(machine.dump(), expected(entries));
}

// The reader always has the newest version, so every snapshot succeeds. But at each write it still
// reads the WAL, which therefore never restarts.
TEST_F(SnapshotterTest, WalIsLimitedAlthoughSnapshotsSucceed) {
  MachineOnDisk::Options options;
  options.snapshots.wal_bytes_for_reads = 100'000;
  MachineOnDisk machine(files_, options);
  ASSERT_TRUE(machine.open().ok());
  std::vector<TestEntry> entries = {kCreate};
  ASSERT_TRUE(machine.apply(kCreate).ok());
  auto reader = sqlite::Connection::open_reader(machine.paths().main(), false, machine.vfs_name());
  ASSERT_TRUE(reader.ok());
  const SnapshotCounters& counters = machine.snapshotter().counters();
  for (int i = 0; i < 40 && counters.moved == 0; i++) {
    ASSERT_TRUE(machine.apply(entries.emplace_back(insert_row(i))).ok());
    ASSERT_TRUE((*reader)->roll_back().ok());
    ASSERT_TRUE((*reader)->execute("BEGIN; SELECT count(*) FROM t").ok());
    ASSERT_TRUE(machine.snapshot().ok());
    machine.clock().advance(1s);
  }
  EXPECT_EQ(counters.blocked, 0u);
  EXPECT_GT(machine.reads_ended(), 0);
  EXPECT_EQ(counters.moved, 1u);
  EXPECT_LT(wal_bytes(), 100'000u);
  (*reader).reset();
  machine.close();
  ASSERT_TRUE(machine.open().ok());
  EXPECT_EQ(machine.dump(), expected(entries));
}

TEST_F(SnapshotterTest, LargeWalThatRestartsEndsNoReads) {
  MachineOnDisk::Options options;
  options.snapshots.wal_bytes_for_reads = 1;
  options.snapshots.reads_end_within = 0s;
  MachineOnDisk machine(files_, options);
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  for (int i = 0; i < 5; i++) {
    ASSERT_TRUE(machine.apply(insert_row(i)).ok());
    ASSERT_TRUE(machine.snapshot().ok());
  }
  EXPECT_EQ(machine.reads_ended(), 0);
  EXPECT_EQ(machine.snapshotter().counters().moved, 0u);
}

TEST_F(SnapshotterTest, WritesDuringAMoveReachTheNewFiles) {
  MachineOnDisk::Options options;
  options.snapshots.wal_bytes_for_reads = options.snapshots.urgent_wal_bytes = 1;
  options.snapshots.reads_end_within = 0s;
  MachineOnDisk machine(files_, options);
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  auto reader = sqlite::Connection::open_reader(machine.paths().main(), false, machine.vfs_name());
  ASSERT_TRUE(reader.ok());
  ASSERT_TRUE((*reader)->execute("BEGIN; SELECT count(*) FROM t").ok());
  ASSERT_TRUE(machine.apply(insert_row(1)).ok());
  machine.clock().advance(1s);
  ASSERT_TRUE(machine.machine().poll_snapshots().ok());  // one step: the files are copied
  ASSERT_FALSE(machine.snapshotter().is_idle());
  ASSERT_TRUE(machine.apply(insert_row(2)).ok());
  EXPECT_EQ(machine.snapshotter().counters().moved, 1u);
  EXPECT_EQ(machine.dump(), expected({kCreate, insert_row(1), insert_row(2)}));
}

TEST_F(SnapshotterTest, DatabaseStaysWhereItIsWithoutDiskSpaceForACopy) {
  MachineOnDisk::Options options = in_two_steps();
  options.snapshots.wal_bytes_for_reads = 100'000;
  options.snapshots.urgent_wal_bytes = 50'000;
  options.snapshots.reads_end_within = 0s;
  MachineOnDisk machine(files_, options);
  ASSERT_TRUE(machine.open().ok());
  std::vector<TestEntry> entries = {kCreate};
  ASSERT_TRUE(machine.apply(kCreate).ok());
  files_.set_capacity(files_.used_bytes() + (10 << 20));
  auto reader = sqlite::Connection::open_reader(machine.paths().main(), false, machine.vfs_name());
  ASSERT_TRUE(reader.ok());
  ASSERT_TRUE((*reader)->execute("BEGIN; SELECT count(*) FROM t").ok());
  for (int i = 0; i < 100; i++) {
    machine.clock().advance(1s);
    ASSERT_TRUE(machine.apply(entries.emplace_back(insert_row(i))).ok());
  }
  EXPECT_EQ(machine.snapshotter().counters().moved, 0u);
  EXPECT_TRUE(files_.list(machine.paths().set_aside())->empty());
  ASSERT_TRUE((*reader)->execute("ROLLBACK").ok());
  machine.clock().advance(1s);
  ASSERT_TRUE(machine.snapshot().ok());
  EXPECT_EQ(machine.dump(), expected(entries));
}

TEST_F(SnapshotterTest, EachFrameIsCountedOnce) {
  MachineOnDisk machine(files_, in_two_steps());
  ASSERT_TRUE(machine.open().ok());
  const snapshot::SnapshotCounters& counters = machine.snapshotter().counters();
  ASSERT_TRUE(machine.apply(kCreate).ok());
  {
    auto reader =
        sqlite::Connection::open_reader(machine.paths().main(), false, machine.vfs_name());
    ASSERT_TRUE(reader.ok());
    ASSERT_TRUE((*reader)->execute("BEGIN; SELECT count(*) FROM t").ok());
    for (int i = 0; i < 30; i++) ASSERT_TRUE(machine.apply(insert_row(i)).ok());
    EXPECT_EQ(machine.snapshot().code(), Code::kUnavailable);
    EXPECT_EQ(counters.partial_checkpoints, 1u);
    ASSERT_TRUE((*reader)->execute("ROLLBACK").ok());
  }
  const std::uint64_t few = counters.moved_frames;
  const std::uint64_t all = (wal_bytes() - 32) / (24 + 4096);
  EXPECT_LT(few, all);
  machine.clock().advance(1s);
  ASSERT_TRUE(machine.snapshot().ok());
  EXPECT_EQ(counters.moved_frames, all);
  // This write restarts the WAL.
  ASSERT_TRUE(machine.apply(insert_row(30)).ok());
  ASSERT_TRUE(machine.snapshot().ok());
  EXPECT_GT(counters.moved_frames, all);
  EXPECT_LT(counters.moved_frames, 2 * all);
}

// What does not fit on the disk stays in the WAL, and is copied once there is space.
TEST_F(SnapshotterTest, FullDiskDelaysSnapshotWithoutLoss) {
  // With a key, the journal needs space first.
  using Case = std::pair<bool, std::string>;
  for (const auto& [in_one_step, key] :
       {Case(false, ""), Case(true, ""), Case(false, "a key"), Case(true, "a key")}) {
    SimFileSystem files;
    MachineOnDisk::Options options;
    options.snapshots.held_bytes_max = in_one_step ? 1 << 30 : 0;
    MachineOnDisk machine(files, options);
    ASSERT_TRUE(machine.open().ok());
    std::vector<TestEntry> entries = {kCreate};
    ASSERT_TRUE(machine.apply(kCreate).ok());
    for (int i = 0; i < 100; i++) {
      entries.push_back(insert_row(i));
      ASSERT_TRUE(machine.apply(entries.back()).ok());
    }
    entries.push_back({{{"INSERT INTO t(v) VALUES(1)"}, false, key}});
    ASSERT_TRUE(machine.apply(entries.back()).ok());
    files.set_capacity(0);
    EXPECT_EQ(machine.snapshot().code(), Code::kDiskFull);
    EXPECT_EQ(machine.snapshotter().counters().failed_checkpoints, key.empty() ? 1u : 0u);
    EXPECT_EQ(machine.snapshot_index(), 0u);
    files.set_capacity(std::nullopt);
    for (int i = 100; i < 105; i++) {
      entries.push_back(insert_row(i));
      ASSERT_TRUE(machine.apply(entries.back()).ok());
    }
    EXPECT_EQ(machine.snapshot_index(), 0u);  // not at once
    machine.clock().advance(1s);
    ASSERT_TRUE(machine.snapshot().ok());
    const std::string kept = machine.kept();
    EXPECT_EQ(kept.find("a key") != std::string::npos, !key.empty());
    machine.close();
    ASSERT_TRUE(machine.open().ok());
    EXPECT_EQ(machine.index(), entries.size());
    EXPECT_EQ(machine.dump(), expected(entries));
    EXPECT_EQ(machine.kept(), kept);
  }
}

// When a PRAGMA makes the writer reconnect, the new session still counts what is in the WAL.
TEST_F(SnapshotterTest, CountsWhatCameBeforeTheWriterWasReplaced) {
  MachineOnDisk machine(files_, in_two_steps());
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  ASSERT_TRUE(machine.apply(insert_row(1)).ok());
  ASSERT_TRUE(machine.apply({{{"PRAGMA cache_size=100"}}}).ok());
  ASSERT_TRUE(machine.snapshot().ok());
  machine.close();
  ASSERT_TRUE(machine.open().ok());
  EXPECT_EQ(machine.index(), 3u);
  EXPECT_EQ(machine.dump(), expected({kCreate, insert_row(1)}));
}

// As SQLite in another program does when it closes the database of a stopped node.
TEST(SnapshotterWalTest, DeletionByOtherProgramLosesNothing) {
  for (int run = 0; run < 15; run++) {
    const int jobs = run / 3;
    const bool is_deleted = run % 3 == 0;
    // If not, the second name is that of an earlier WAL, as a power cut may leave it.
    const bool was_shorter = run % 3 == 1;
    SCOPED_TRACE(std::to_string(jobs) + " jobs of the helper");
    SimFileSystem files;
    MachineOnDisk::Options options;
    options.helper_is_slow = true;
    options.snapshots.held_bytes_max = 0;  // each snapshot takes two steps
    MachineOnDisk machine(files, options);
    ASSERT_TRUE(machine.open().ok());
    const std::vector<TestEntry> entries = {{{{"CREATE TABLE t(v)"}}},
                                            {{{"INSERT INTO t VALUES(hex(zeroblob(50000)))"}}},
                                            {{{"INSERT INTO t VALUES(2)"}}}};
    for (const TestEntry& entry : entries) ASSERT_TRUE(machine.apply(entry).ok());
    const std::string content = machine.dump();
    ASSERT_TRUE(machine.begin_snapshot().ok());
    for (int i = 0; i < jobs; i++) {
      machine.run_helper();
      ASSERT_TRUE(machine.poll().ok());
    }
    machine.close();
    if (is_deleted) {
      ASSERT_TRUE(files.remove(machine.paths().wal()).ok());
    } else {
      const Result<Bytes> wal = files.read_file(machine.paths().wal());
      ASSERT_TRUE(files.remove(machine.paths().kept_wal()).ok());
      const Bytes earlier =
          was_shorter ? wal->substr(0, 4152) : wal->substr(0, 32) + Bytes(wal->size(), 'x');
      ASSERT_TRUE(files.replace_file(machine.paths().kept_wal(), earlier).ok());
    }
    ASSERT_EQ(machine.open().text(), "");
    while (machine.index() < entries.size()) {
      ASSERT_TRUE(machine.apply(entries[machine.index()]).ok());
    }
    EXPECT_EQ(machine.dump(), content);
  }
}

TEST(SnapshotterWalTest, SecondNameOutlivesAStartThatFails) {
  for (std::uint64_t steps = 0; steps < 12; steps++) {
    SCOPED_TRACE(std::to_string(steps) + " steps of the first start");
    SimFileSystem files;
    MachineOnDisk::Options options = in_two_steps();
    options.helper_is_slow = true;
    MachineOnDisk machine(files, options);
    ASSERT_TRUE(machine.open().ok());
    ASSERT_TRUE(machine.apply_batch({kCreate, insert_row(1)}).ok());
    const std::string content = machine.dump();
    ASSERT_TRUE(machine.begin_snapshot().ok());
    machine.close();  // after the helper has written the intent
    ASSERT_TRUE(files.remove(machine.paths().wal()).ok());
    files.fail_after(steps, EIO);
    if (machine.open().ok()) break;
    ASSERT_TRUE(files.remove(machine.paths().wal()).ok());
    ASSERT_EQ(machine.open().text(), "");
    EXPECT_EQ(machine.dump(), content);
  }
}

// An earlier WAL may have the same header, so its length has to tell them apart.
TEST(SnapshotterWalTest, SecondNameIsUsedIfTheWalIsTooShort) {
  SimFileSystem files;
  MachineOnDisk::Options options = in_two_steps();
  options.helper_is_slow = true;
  MachineOnDisk machine(files, options);
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply_batch({kCreate, insert_row(1)}).ok());
  const std::string content = machine.dump();
  ASSERT_TRUE(machine.begin_snapshot().ok());
  machine.close();  // after the helper has written the intent
  const Bytes wal = *files.read_file(machine.paths().wal());
  ASSERT_TRUE(files.replace_file(machine.paths().wal(), wal.substr(0, kWalHeaderBytes)).ok());
  ASSERT_EQ(machine.open().text(), "");
  EXPECT_EQ(machine.dump(), content);
}

TEST_F(SnapshotterTest, WalGrowsOnlyWhileARestartStaysShort) {
  MachineOnDisk::Options options = in_two_steps();
  options.snapshots.replay_max = std::chrono::seconds(2);
  options.snapshots.urgent_wal_bytes = 64 * 1024;
  MachineOnDisk machine(files_, options);
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(kCreate).ok());
  ASSERT_TRUE(
      machine.writer().connection().execute("CREATE TABLE large AS SELECT zeroblob(100000)").ok());
  Snapshotter& snapshotter = machine.snapshotter();
  snapshotter.set_wal_share(1 << 20, /*is_rewritten=*/true);
  ASSERT_TRUE(snapshotter.poll(machine.machine().now()).ok());
  EXPECT_TRUE(snapshotter.is_idle());
  EXPECT_EQ(machine.snapshot_index(), 0U);

  snapshotter.note_applied({.replay_takes = options.snapshots.replay_max});
  ASSERT_TRUE(snapshotter.poll(machine.machine().now()).ok());
  EXPECT_EQ(machine.snapshot_index(), 1U);
}

}  // namespace
}  // namespace rqlite::snapshot
