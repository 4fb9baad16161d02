#include <gtest/gtest.h>

#include <cerrno>

#include "fakes/seeds.h"
#include "snapshot/snapshotter_fixture.h"
#include "storage/sqlite/connection.h"

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;
using replica::give_up;
using replica::member_comes;
using replica::new_term;
using replica::piece_of;
using replica::replacement_by;
using replica::replacement_by_pieces;

// The workload of the crash tests: inserts, deletes that free pages, a vacuum, requests with kept
// results, a reader that blocks for a while, and snapshots of both kinds.
// With kMoves, the reader counts as one of another process, and the database moves to new files.
// With kBuffered, the end of the WAL is in a small buffer, which is compacted after each entry.
enum class Steps { kTwo, kTwoWithWritesBetween, kOneHeld, kMoves, kBuffered };

class SnapshotCrashTest : public ::testing::TestWithParam<Steps> {
 protected:
  static MachineOnDisk::Options options() {
    MachineOnDisk::Options options;
    if (GetParam() != Steps::kOneHeld) {
      options.snapshots.held_bytes_max = 0;
      options.snapshots.held_outcomes_bytes_max = 0;
    }
    options.helper_is_slow = GetParam() == Steps::kTwoWithWritesBetween;
    if (GetParam() == Steps::kBuffered) {
      options.snapshots.wal_buffer_bytes_max = 40'000;
      options.snapshots.compacts_after_each_round = true;
    }
    if (GetParam() == Steps::kTwo) {
      options.snapshots.unsynced_wal_bytes_max = 20'000;
      options.snapshots.unsynced_main_bytes_max = 8'000;
    }
    options.rewrite_journal_from = 100;
    if (GetParam() == Steps::kMoves) {
      options.snapshots.urgent_wal_bytes = 1;
      options.snapshots.wal_bytes_for_reads = 1;
      options.snapshots.reads_end_within = 0s;
    }
    return options;
  }

  static std::vector<TestEntry> workload() {
    std::vector<TestEntry> entries = {kCreate};
    for (int i = 0; i < 6; i++) entries.push_back(insert_row(i));
    entries.push_back({{{"DELETE FROM t WHERE v < 4"}}});
    entries.push_back(
        {{{"INSERT INTO t(v) VALUES(100)"}, false, "a key"}, {{"INSERT INTO nowhere VALUES(1)"}}});
    entries.push_back(forwarded(insert_row(200), {1, 100, 1, 1}));
    for (int i = 6; i < 10; i++) entries.push_back(insert_row(i));
    entries.push_back(forwarded(insert_row(201), {1, 100, 2, 1}));
    entries.push_back({{{"PRAGMA cache_size=50"}}});
    entries.push_back(
        replacement_by("CREATE TABLE t(id INTEGER PRIMARY KEY, v, b); CREATE TABLE u(x); "
                       "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i < 9) "
                       "INSERT INTO t(v, b) SELECT i, hex(zeroblob(3000)) FROM n"));
    entries.push_back(
        {{{"UPDATE t SET b = NULL WHERE v = 7", "INSERT INTO t(v) VALUES(changes())"}}});
    entries.push_back({{{"VACUUM"}, false, "another key"}});
    entries.push_back(forwarded(insert_row(201), {1, 100, 2, 1}));
    entries.push_back(forwarded(insert_row(202), {1, 100, 3, 2}));
    entries.push_back(forwarded(insert_row(203), {1, 101, 1, 1}));
    entries.push_back(forwarded(insert_row(202), {1, 100, 3, 2}));
    entries.push_back({{{"INSERT INTO t(v) VALUES(100)"}, false, "a key"},
                       {{"INSERT INTO t(v) VALUES(101)"}, false, "a key"}});
    for (int i = 10; i < 13; i++) entries.push_back(insert_row(i));
    add_pieces(entries);
    return entries;
  }

  // Databases sent through the log: one cancelled, one of a former leader, and one complete.
  static void add_pieces(std::vector<TestEntry>& entries) {
    const std::string sql =
        "CREATE TABLE t(id INTEGER PRIMARY KEY, v, b); CREATE TABLE w(x); "
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i < 9) "
        "INSERT INTO t(v, b) SELECT 2 * i, hex(zeroblob(2000)) FROM n";
    entries.push_back(piece_of(sql, 21, 1, 3));
    entries.push_back(insert_row(300));
    entries.push_back(piece_of(sql, 21, 2, 3));
    entries.push_back(give_up(21));
    entries.push_back(piece_of(sql, 22, 1, 2));
    entries.push_back(new_term());
    entries.push_back(piece_of(sql, 22, 2, 2));
    entries.push_back(piece_of(sql, 23, 1, 4));
    entries.push_back(member_comes(2));
    entries.push_back(piece_of(sql, 23, 2, 4));
    entries.push_back(insert_row(301));
    entries.push_back(replacement_by_pieces(sql, 22));
    entries.push_back(piece_of(sql, 23, 3, 4));
    entries.push_back(piece_of(sql, 23, 4, 4));
    entries.push_back(insert_row(302));
    entries.push_back(replacement_by_pieces(sql, 23));
    entries.push_back(insert_row(303));
  }

  // Everything that a snapshot contains.
  static std::string content_of(MachineOnDisk& machine) { return machine.dump() + machine.kept(); }

  // Applies the `entries` that are not applied yet. An error means that the disk froze.
  static Status run(MachineOnDisk& machine, const std::vector<TestEntry>& entries) {
    std::unique_ptr<sqlite::Connection> reader;
    while (machine.index() < entries.size()) {
      const std::size_t i = machine.index();
      RETURN_IF_ERROR(machine.apply(entries[i]));
      if (i == 5) {
        auto opened = sqlite::Connection::open_reader(machine.paths().main(), false,
                                                      machine.wal_vfs().name());
        if (!opened.ok()) return opened.error();
        reader = std::move(*opened);
        if (!reader->execute("BEGIN; SELECT 1 FROM sqlite_schema").ok())
          return {Code::kFailed, "frozen"};
      }
      if (i == 9) reader.reset();
      machine.clock().advance(std::chrono::seconds(1));
      if (i % (GetParam() == Steps::kBuffered ? 7 : 3) == 1) {
        const Status taken = i % 2 == 0 ? machine.begin_snapshot() : machine.snapshot();
        if (!taken.ok() && taken.code() != Code::kUnavailable) return taken;
      }
    }
    return {};
  }
};

// After a crash at any step, with any part of the unsynced data on disk: the node starts, its
// content matches its snapshot record, and replaying the log gives the same final state.
TEST_P(SnapshotCrashTest, ACrashAtEveryStepLosesNothing) {
  const std::vector<TestEntry> entries = workload();
  std::string wanted;
  std::vector<std::string> at_index;
  std::uint64_t steps = 0;
  {
    SimFileSystem files;
    MachineOnDisk machine(files, options());
    ASSERT_TRUE(machine.open().ok());
    ASSERT_TRUE(run(machine, entries).ok());
    wanted = content_of(machine);
    steps = files.operations();
    const std::uint64_t compactions = machine.snapshotter().counters().compactions;
    ASSERT_EQ(compactions > 3, GetParam() == Steps::kBuffered) << compactions;
  }
  {
    SimFileSystem files;
    MachineOnDisk machine(files, {});
    ASSERT_TRUE(machine.open().ok());
    at_index.push_back(content_of(machine));
    for (const TestEntry& entry : entries) {
      ASSERT_TRUE(machine.apply(entry).ok());
      at_index.push_back(content_of(machine));
    }
  }
  ASSERT_EQ(at_index.back(), wanted);
  ASSERT_GT(steps, 100u);

  std::uint64_t finished_by_restart = 0;
  const std::vector<std::uint64_t> all = seeds(1);  // each decides what the disk keeps
  for (std::uint64_t step = 0; step <= steps; step += steps_apart()) {
    for (const std::uint64_t seed : all) {
      SCOPED_TRACE("crash after " + std::to_string(step) + " operations, seed " +
                   std::to_string(seed));
      SimFileSystem files;
      std::uint64_t before = 0;
      {
        MachineOnDisk machine(files, options());
        files.freeze_after(step);
        if (machine.open().ok()) {
          (void)run(machine, entries);
          before = machine.snapshot_index();
        }
      }
      Random random(seed * 100'000 + step);
      files.crash(SimFileSystem::any_crash(random), random);
      if (random.chance(0.5)) {  // the recovery crashes, too
        files.freeze_after(random.below(40));
        {
          MachineOnDisk recovering(files, options());
          (void)recovering.open();
        }
        files.crash(SimFileSystem::any_crash(random), random);
      }
      MachineOnDisk machine(files, options());
      const Status opened = machine.open();
      ASSERT_TRUE(opened.ok()) << opened.text();
      const std::uint64_t index = machine.index();
      ASSERT_GE(index, before);
      if (index > before) finished_by_restart++;
      ASSERT_EQ(content_of(machine), at_index[index]);
      ASSERT_TRUE(run(machine, entries).ok());
      ASSERT_EQ(content_of(machine), wanted);
    }
  }
  EXPECT_GT(finished_by_restart, 0u);
}

// A disk error at any step stops the snapshotter, and a restart is sound.
TEST_P(SnapshotCrashTest, AnErrorAtEveryStepEndsInAnErrorNotInDamage) {
  const std::vector<TestEntry> entries = workload();
  std::string wanted;
  std::uint64_t steps = 0;
  {
    SimFileSystem files;
    MachineOnDisk machine(files, options());
    ASSERT_TRUE(machine.open().ok());
    ASSERT_TRUE(run(machine, entries).ok());
    wanted = content_of(machine);
    steps = files.operations();
  }
  for (std::uint64_t step = 0; step <= steps; step += steps_apart()) {
    SCOPED_TRACE("error at operation " + std::to_string(step));
    SimFileSystem files;
    {
      MachineOnDisk machine(files, options());
      files.fail_after(step, EIO);
      if (machine.open().ok()) (void)run(machine, entries);
    }
    Random random(step);
    files.crash(SimFileSystem::Crash::kPower, random);
    MachineOnDisk machine(files, options());
    const Status opened = machine.open();
    ASSERT_TRUE(opened.ok()) << opened.text();
    ASSERT_TRUE(run(machine, entries).ok());
    ASSERT_EQ(content_of(machine), wanted);
  }
}

// The disk is full at one step, and has space at the next: the node continues as intended, until it
// is killed.
TEST_P(SnapshotCrashTest, AFullDiskAtEveryStepLosesNothing) {
  std::vector<TestEntry> entries = {kCreate};
  for (int i = 0; i < 24; i++) {
    entries.push_back({{{"INSERT INTO t(v) VALUES(7)"}, false, "key " + std::to_string(i)}});
  }
  const auto passes = [](const Status& status) {
    return status.code() == Code::kDiskFull || status.code() == Code::kUnavailable;
  };
  const auto run_until = [&](MachineOnDisk& machine, std::size_t end) -> Status {
    while (machine.index() < end) {
      const std::size_t i = machine.index();
      Status status = machine.apply(entries[i]);
      while (passes(status)) {
        status = machine.resume();
        if (status.ok()) status = machine.poll();
      }
      RETURN_IF_ERROR(status);
      machine.clock().advance(2s);
      if (i % 6 != 4) continue;
      status = machine.snapshot();
      if (!status.ok() && !passes(status)) return status;
    }
    return {};
  };
  std::vector<std::string> at_index;
  std::uint64_t steps = 0;
  {
    SimFileSystem files;
    MachineOnDisk machine(files, options());
    ASSERT_TRUE(machine.open().ok());
    at_index.push_back(content_of(machine));
    for (std::size_t i = 1; i <= entries.size(); i++) {
      ASSERT_TRUE(run_until(machine, i).ok());
      at_index.push_back(content_of(machine));
    }
    steps = files.operations();
  }
  for (std::uint64_t step = 0; step <= steps; step += steps_apart()) {
    SCOPED_TRACE("full at operation " + std::to_string(step));
    Random random(step);
    SimFileSystem files;
    std::uint64_t before = 0;
    {
      MachineOnDisk machine(files, options());
      files.fail_after(step, ENOSPC);
      if (!machine.open().ok()) continue;
      (void)run_until(machine, 6 + random.below(entries.size() - 5));
      before = machine.snapshot_index();
      files.freeze_after(0);
    }
    files.crash(SimFileSystem::any_crash(random), random);
    MachineOnDisk machine(files, options());
    const Status opened = machine.open();
    ASSERT_TRUE(opened.ok()) << opened.text();
    ASSERT_GE(machine.index(), before);
    ASSERT_EQ(content_of(machine), at_index[machine.index()]);
    ASSERT_TRUE(run_until(machine, entries.size()).ok());
    ASSERT_EQ(content_of(machine), at_index.back());
  }
}

INSTANTIATE_TEST_SUITE_P(, SnapshotCrashTest,
                         ::testing::Values(Steps::kTwo, Steps::kTwoWithWritesBetween,
                                           Steps::kOneHeld, Steps::kMoves, Steps::kBuffered));

// Without changed pages there is no intent, so only the last record names the new journal.
TEST_F(SnapshotterTest, OldJournalStaysUntilARecordNamesTheNewOne) {
  Status taken(Code::kFailed, "not tried");
  for (std::uint64_t step = 0; !taken.ok(); step++) {
    SCOPED_TRACE("crash after " + std::to_string(step) + " operations");
    ASSERT_LT(step, 100u);
    SimFileSystem files;
    MachineOnDisk machine(files, {});
    ASSERT_TRUE(machine.open().ok());
    ASSERT_TRUE(machine.apply({{.sql = {"CREATE TABLE t(v)"}, .key = "a key"}}).ok());
    ASSERT_TRUE(machine.snapshot().ok());
    ASSERT_TRUE(machine.apply({{{"SELECT 1"}}}).ok());
    machine.outcomes().drop_unsaved();  // so that the journal is written anew
    files.freeze_after(step);
    taken = machine.snapshot();
    machine.close();
    Random random(step);
    files.crash(SimFileSystem::Crash::kProcess, random);
    ASSERT_EQ(machine.open().text(), "");
    EXPECT_NE(machine.kept().find("a key"), std::string::npos);
  }
}

}  // namespace
}  // namespace rqlite::snapshot
