#include "storage/execution/group_apply.h"

#include <gtest/gtest.h>

#include "fakes/machine_fixture.h"
#include "fakes/random_statements.h"
#include "fakes/seeds.h"

namespace rqlite::execution {
namespace {

using replica::MachineOnDisk;
using replica::RandomStatements;
using replica::TestEntry;
using replica::text_of;

std::uint32_t number_at(const Bytes& content, std::size_t at) {
  std::uint32_t number = 0;
  for (std::size_t i = 0; i < 4; i++) {
    number = number << 8 | static_cast<unsigned char>(content[at + i]);
  }
  return number;
}

// The pages of the database, without the header's transaction counter and the unused content of
// free pages. Grouping changes the number of transactions, and never writes what one of them
// creates and drops.
Bytes pages(SimFileSystem& files) {
  Result<Bytes> content = files.read_file("/data/db.sqlite");
  EXPECT_TRUE(content.ok());
  for (std::size_t at : {24u, 92u}) content->replace(at, 4, 4, '\0');
  constexpr std::size_t kPage = 4096;
  for (std::size_t trunk = number_at(*content, 32); trunk != 0;) {
    const std::size_t at = (trunk - 1) * kPage;
    trunk = number_at(*content, at);
    const std::size_t leaves = number_at(*content, at + 4);
    for (std::size_t i = 0; i < leaves; i++) {
      content->replace((number_at(*content, at + 8 + 4 * i) - 1) * kPage, kPage, kPage, '\0');
    }
    const std::size_t used = 8 + 4 * leaves;
    content->replace(at + used, kPage - used, kPage - used, '\0');
  }
  return *content;
}

class GroupApplyTest : public ::testing::TestWithParam<bool> {
 protected:
  static MachineOnDisk::Options options() {
    MachineOnDisk::Options options;
    options.foreign_keys = GetParam();
    return options;
  }
};

// Applies the same entries with each request alone, and in groups of random length: results and
// content must be equal.
TEST_P(GroupApplyTest, GroupedEqualsUngrouped) {
  for (const std::uint64_t seed : seeds(15)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    RandomStatements statements(seed);
    Random random(seed * 31);
    std::vector<TestEntry> entries = {RandomStatements::schema()};
    for (int i = 0; i < 40; i++) entries.push_back(statements.entry());

    SimFileSystem lone_files;
    SimFileSystem group_files;
    MachineOnDisk::Options alone = options();
    alone.group_max = 0;
    MachineOnDisk lone(lone_files, alone);
    MachineOnDisk group(group_files, options());
    ASSERT_TRUE(lone.open().ok());
    ASSERT_TRUE(group.open().ok());
    for (std::size_t at = 0; at < entries.size();) {
      const std::size_t size = std::min(1 + random.below(12), entries.size() - at);
      const std::vector<TestEntry> batch(entries.begin() + static_cast<std::ptrdiff_t>(at),
                                         entries.begin() + static_cast<std::ptrdiff_t>(at + size));
      ASSERT_TRUE(group.apply_batch(batch).ok());
      for (std::size_t i = 0; i < size; i++) {
        ASSERT_TRUE(lone.apply(batch[i]).ok());
        ASSERT_EQ(text_of(group.results[i]), text_of(lone.results[0]))
            << "entry " << at + i + 1 << ":\n"
            << sql_of(batch[i]);
      }
      ASSERT_EQ(group.writer().state(), lone.writer().state());
      at += size;
    }
    ASSERT_EQ(group.dump(), lone.dump());
    ASSERT_EQ(group.kept(), lone.kept());
    ASSERT_TRUE(group.snapshot().ok());
    ASSERT_TRUE(lone.snapshot().ok());
    ASSERT_EQ(pages(group_files), pages(lone_files));
  }
}

// The log alone determines the content, whatever the restarts, snapshots and groups. One replica
// never restarts, one does at random, and one starts from a snapshot of the first.
TEST_P(GroupApplyTest, ReplicasWithDifferentHistoriesAreEqual) {
  for (const std::uint64_t seed : seeds(15)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    RandomStatements statements(seed + 1000);
    std::vector<TestEntry> entries = {RandomStatements::schema()};
    for (int i = 0; i < 40; i++) entries.push_back(statements.entry());
    std::vector<std::string> contents;
    std::vector<execution::SessionState> sessions;
    std::optional<MachineOnDisk::Sent> sent;
    for (std::uint64_t replica = 0; replica < 3; replica++) {
      Random random(seed * 31 + replica);
      SimFileSystem files;
      MachineOnDisk machine(files, options());
      ASSERT_TRUE(machine.open().ok());
      if (replica == 2) {
        ASSERT_EQ(machine.install(*sent).text(), "");
      }
      while (machine.index() < entries.size()) {
        const std::size_t size = std::min(1 + random.below(9), entries.size() - machine.index());
        const auto first = entries.begin() + static_cast<std::ptrdiff_t>(machine.index());
        const std::vector<TestEntry> batch(first, first + static_cast<std::ptrdiff_t>(size));
        ASSERT_EQ(machine.apply_batch(batch).text(), "")
            << "behind entry " << machine.index() << ": " << sql_of(batch.front());
        if (random.chance(0.3) || !sent) {
          ASSERT_EQ(machine.snapshot().text(), "");
          if (!sent || (replica == 0 && random.chance(0.3))) sent = machine.send();
        }
        if (replica == 1 && random.chance(0.3)) {
          machine.close();
          ASSERT_TRUE(machine.open().ok());  // replays the log after the snapshot
        }
      }
      contents.push_back(machine.dump() + machine.kept());
      sessions.push_back(machine.writer().state());
    }
    for (std::size_t other : {1u, 2u}) {
      ASSERT_EQ(contents[0], contents[other]);
      ASSERT_EQ(sessions[0], sessions[other]);
    }
  }
}

INSTANTIATE_TEST_SUITE_P(, GroupApplyTest, ::testing::Bool(), [](const auto& each) {
  return each.param ? "ForeignKeysOn" : "ForeignKeysOff";
});

TEST(GroupApply, PlainRequestsShareATransaction) {
  SimFileSystem files;
  MachineOnDisk machine(files, {});
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply({{{"CREATE TABLE t(id INTEGER PRIMARY KEY, v)"}}}).ok());
  const std::uint64_t commits = machine.writer().connection().wal_position().commits;
  ASSERT_TRUE(
      machine.apply_batch(std::vector<TestEntry>(50, {{{"INSERT INTO t(v) VALUES(1)"}}})).ok());
  EXPECT_EQ(machine.writer().connection().wal_position().commits, commits + 1);
}

TEST(GroupApply, UnfinishedTransactionIsRolledBackAndFailsItsRequest) {
  SimFileSystem files;
  MachineOnDisk machine(files, {});
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply({{{"CREATE TABLE t(v)"}}}).ok());
  ASSERT_TRUE(
      machine
          .apply_batch({{{{"BEGIN", "INSERT INTO t VALUES(1)"}}}, {{{"INSERT INTO t VALUES(2)"}}}})
          .ok());
  EXPECT_NE(machine.results[0][0].error.find("left a transaction open"), std::string::npos);
  EXPECT_TRUE(machine.results[1][0].ok());
  EXPECT_EQ(machine.dump().substr(machine.dump().find("t:\n")), "t:\n2|\n");
}

// The second group begins within an entry, reaches the next entry, and falls apart there.
TEST(GroupApply, RequestThatRunsAgainHasTheTimeOfItsOwnEntry) {
  SimFileSystem files;
  MachineOnDisk machine(files, {.group_max = 2});
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply({{{"CREATE TABLE t(v)"}}}).ok());
  const TestEntry three(3, {{"INSERT INTO t VALUES(unixepoch())"}});
  ASSERT_TRUE(
      machine.apply_batch({three, {{{"INSERT OR ROLLBACK INTO t(rowid) VALUES(1)"}}}}).ok());
  EXPECT_EQ(machine.dump().substr(machine.dump().find("t:\n")),
            "t:\n1700000002|\n1700000002|\n1700000002|\n");
}

// Children without a parent were added while foreign keys were off. When the parent is added,
// SQLite counts them as matched, and refuses to commit the surplus.
TEST(GroupApply, AddingParentOfExistingOrphansFailsOnlyItsRequest) {
  for (const std::size_t group_max : {0u, 100u}) {
    SimFileSystem files;
    MachineOnDisk::Options options;
    options.group_max = group_max;
    MachineOnDisk machine(files, options);
    ASSERT_TRUE(machine.open().ok());
    ASSERT_TRUE(machine
                    .apply({{{"CREATE TABLE parent(id INTEGER PRIMARY KEY)",
                              "CREATE TABLE child(p REFERENCES parent(id) DEFERRABLE INITIALLY "
                              "DEFERRED)",
                              "INSERT INTO child VALUES(0), (0)", "PRAGMA foreign_keys=1"}}})
                    .ok());
    const Status status = machine.apply(
        {{{"INSERT INTO child VALUES(2)", "INSERT INTO parent VALUES(0)"}, true}, {{"SELECT 1"}}});
    EXPECT_EQ(status.text(), "");
    EXPECT_EQ(machine.results[0][0].error, "FOREIGN KEY constraint failed");
  }
}

// PRAGMA defer_foreign_keys takes effect when it is compiled, and ends when the schema is read.
TEST(GroupApply, DeferredForeignKeysDependOnNoRestart) {
  std::vector<execution::SessionState> sessions;
  for (const bool restarts : {false, true}) {
    SimFileSystem files;
    MachineOnDisk machine(files, {.foreign_keys = true, .snapshots = {}});
    ASSERT_TRUE(machine.open().ok());
    ASSERT_TRUE(machine.apply(RandomStatements::schema()).ok());
    ASSERT_TRUE(machine.apply({{{"INSERT INTO child(p) VALUES(1)"}}}).ok());
    if (restarts) {
      ASSERT_TRUE(machine.snapshot().ok());
      machine.close();
      ASSERT_TRUE(machine.open().ok());
    }
    ASSERT_TRUE(
        machine.apply({{{"PRAGMA defer_foreign_keys=1", "INSERT INTO child(q) VALUES(9)"}}}).ok());
    sessions.push_back(machine.writer().state());
  }
  EXPECT_EQ(sessions[0], sessions[1]);
}

// SQLite does not end the virtual table's read.
TEST(GroupApply, RollbackAfterVirtualTableDoesNotBlockSnapshot) {
  SimFileSystem files;
  MachineOnDisk machine(files, {});
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(RandomStatements::schema()).ok());
  ASSERT_TRUE(machine
                  .apply({{.sql = {"SELECT count(*) FROM t", "INSERT INTO words VALUES('a')",
                                   "INSERT OR ROLLBACK INTO parent VALUES(1)"},
                           .transaction = true}})
                  .ok());
  EXPECT_EQ(machine.results[0][0].statements.back().error, "UNIQUE constraint failed: parent.id");
  EXPECT_EQ(machine.snapshot().text(), "");
}

TEST(GroupApply, FullDiskNamesARequestOnlyIfThatOneHasFailed) {
  const auto error_of = [](const char* second) {
    SimFileSystem files;
    MachineOnDisk machine(files, {});
    EXPECT_TRUE(machine.open().ok());
    EXPECT_TRUE(machine.apply({{{"CREATE TABLE t(v)"}}}).ok());
    files.set_capacity(files.used_bytes() + 40'000);
    const char* small = "INSERT INTO t VALUES(1)";
    return machine.apply_batch({{{{small}}}, {{{second}}}, {{{small}}}}).text();
  };
  EXPECT_EQ(error_of("CREATE TABLE u AS SELECT zeroblob(100000)"),
            "entry 3: apply: disk is full, in request 4.1");
  // The three share a commit.
  EXPECT_EQ(error_of("INSERT INTO t VALUES(zeroblob(100000))"), "entry 3: apply: disk is full");
}

TEST(GroupApply, ErrorBetweenTwoRequestsNamesNeither) {
  TestEntry update = {{{"UPDATE t SET v = v + 1"}}};
  update[0].budget.disk_bytes = 1 << 20;  // a few obsolete frames are then worth a compaction
  int failed_compactions = 0;
  for (std::uint64_t operations = 0; operations < 30; operations++) {
    SimFileSystem files;
    MachineOnDisk::Options options;
    options.group_max = 0;
    MachineOnDisk machine(files, options);
    ASSERT_TRUE(machine.open().ok());
    ASSERT_TRUE(machine.apply({{{"CREATE TABLE t AS SELECT 1 AS v"}}}).ok());
    files.fail_after(operations, EIO);
    const Status status = machine.apply_batch(std::vector(20, update));
    if (status.text().find("compact the WAL") == std::string::npos) continue;
    failed_compactions++;
    EXPECT_EQ(status.text().find("in request"), std::string::npos) << status.text();
  }
  EXPECT_GT(failed_compactions, 0);
}

TEST(GroupApply, ApplyContinuesAfterFullDisk) {
  SimFileSystem files;
  MachineOnDisk machine(files, {});
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply({{{"CREATE TABLE t(v)"}}}).ok());
  files.set_capacity(files.used_bytes() + 4096);
  const Status full = machine.apply_batch(
      {{{{"INSERT INTO t VALUES(hex(randomblob(50000)))"}}}, {{{"INSERT INTO t VALUES(2)"}}}});
  EXPECT_EQ(full.code(), Code::kDiskFull) << full.text();
  files.set_capacity(std::nullopt);
  ASSERT_TRUE(machine.resume().ok());
  EXPECT_EQ(machine.index(), 3u);
  EXPECT_EQ(text_of(machine.results[0]) + text_of(machine.results[1]),
            " id 1 rows 1\n id 2 rows 1\n");
}

}  // namespace
}  // namespace rqlite::execution
