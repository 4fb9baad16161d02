#include "services/transactions/branch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fakes/random_statements.h"
#include "fakes/seeds.h"
#include "transactions/hosted_machine.h"

namespace rqlite::transactions {
namespace {

using namespace std::chrono_literals;
using replica::MachineOnDisk;
using ::testing::HasSubstr;

// Fills t with `rows` rows of 1,000 bytes.
std::string insert_rows(int rows) {
  return "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < " +
         std::to_string(rows) + ") INSERT INTO t SELECT i, zeroblob(1000) FROM c";
}
constexpr const char* kCreateRows = "CREATE TABLE t(n, filler)";
constexpr const char* kSumOfRows = "SELECT count(*), sum(n), sum(length(filler)) FROM t";

// Views are taken and read while the database grows, shrinks and is vacuumed, and while snapshots
// overwrite the main file, and restart and cut the WAL. A view is read first when it is old, so
// that no cache has its pages.
TEST(BranchTest, ViewsStayAsTheyWereWhateverIsOverwritten) {
  for (const std::uint64_t seed : seeds(12)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    HostedMachine::Options options{.limits = {.idle_max = 1h, .age_max = 1h}};
    options.machine.snapshots.held_bytes_max = random.chance(0.5) ? 0 : 1 << 20;
    options.machine.snapshots.wal_bytes_kept = 0;
    options.machine.snapshots.wal_bytes_freed_at_once = 10'000;
    options.machine.helper_is_slow = random.chance(0.5);
    HostedMachine node(options);
    node.write({kCreateRows});
    std::vector<std::pair<std::string, std::string>> open;  // names, and what they must see
    for (int step = 0; step < 150; step++) {
      const std::string some = "rowid % 5 = " + std::to_string(random.below(5));
      const Texts writes = {insert_rows(20),
                            insert_rows(5),
                            "UPDATE t SET n = n + 1 WHERE " + some,
                            "DELETE FROM t WHERE " + some,
                            "VACUUM",
                            "BEGIN; DELETE FROM t; ROLLBACK"};
      node.write({writes[random.below(writes.size())]});
      if (random.chance(0.15)) {
        ASSERT_EQ(node.machine.begin_snapshot().text(), "");
      }
      node.machine.run_helper();
      node.pass(60ms);
      ASSERT_EQ(node.machine.poll().text(), "");
      if (random.chance(0.3)) open.emplace_back(node.begin(), node.write({kSumOfRows}) + "|ok");
      if (open.empty() || !random.chance(0.25)) continue;
      std::swap(open[random.below(open.size())], open.back());
      ASSERT_EQ(node.run(open.back().first, {kSumOfRows, "PRAGMA integrity_check"}),
                open.back().second);
      ASSERT_EQ(node.commit(open.back().first).state, State::kCommitted);
      open.pop_back();
    }
    for (const auto& [name, expected] : open) node.commit(name);
    EXPECT_GT(node.machine.snapshotter().counters().taken, 3);
    EXPECT_EQ(node.machine.snapshotter().counters().blocked, 0);
    EXPECT_EQ(node.machine.snapshotter().past_bytes(), 0);
  }
}

TEST(BranchTest, ViewOfLongWalHasAllFrames) {
  HostedMachine::Options options;
  options.machine.snapshots.wal_bytes_max = 0;
  HostedMachine node(options);
  node.write({kCreateRows, insert_rows(20'000)});
  ASSERT_GT(node.machine.writer().connection().wal_position().frames, 4096);
  EXPECT_EQ(node.run(node.begin(), {kSumOfRows}), "20000 200010000 20000000");
}

// The index's header takes the place of some frames, so its first region ends after 4,062.
TEST(BranchTest, ViewAfterEachFrameAroundEndOfFirstIndexRegionHasThatFrame) {
  HostedMachine::Options options;
  options.machine.snapshots.wal_bytes_max = 0;
  HostedMachine node(options);
  node.write({kCreateRows, insert_rows(16'100), "CREATE TABLE last AS SELECT 0 n"});
  const auto frames = [&node] { return node.machine.writer().connection().wal_position().frames; };
  ASSERT_LT(frames(), 4060);
  for (std::uint32_t next = frames() + 1; next < 4100; next++) {
    node.write({"UPDATE last SET n = " + std::to_string(next)});
    ASSERT_EQ(frames(), next);
    const Reply reply = node.commit(node.begin(), {"SELECT n FROM last"});
    ASSERT_EQ(reply.why + values_in(reply.result), std::to_string(next));
  }
}

TEST(BranchTest, OldestViewIsLostWhenTooMuchIsKept) {
  HostedMachine::Options options;
  options.machine.snapshots.past_bytes_max = 50'000;
  HostedMachine node(options);
  node.write({kCreateRows, insert_rows(200)});
  ASSERT_TRUE(node.machine.snapshot().ok());
  const std::string old = node.begin();
  node.write({"UPDATE t SET n = 2"});
  const std::string young = node.begin();
  ASSERT_TRUE(node.machine.snapshot().ok());
  EXPECT_THAT(node.run(old, {kSumOfRows}), HasSubstr("too much of the database has changed"));
  EXPECT_EQ(node.run(young, {kSumOfRows}), "200 400 200000");
  EXPECT_EQ(node.machine.snapshotter().past_bytes(), 0);
}

TEST(BranchTest, RollbackOnLostViewDoesNotAffectNextTransaction) {
  HostedMachine::Options options;
  options.machine.snapshots.past_bytes_max = 50'000;
  HostedMachine node(options);
  node.write({kCreateRows, insert_rows(200)});
  ASSERT_TRUE(node.machine.snapshot().ok());
  const std::string old = node.begin();
  // The file grows, so the rollback reads its first page again.
  node.run(old, {insert_rows(20)});
  node.write({"UPDATE t SET n = 2"});
  ASSERT_TRUE(node.machine.snapshot().ok());
  EXPECT_EQ(node.commit(old).state, State::kGone);
  EXPECT_EQ(node.run(node.begin(), {kSumOfRows}), "200 400 200000");
}

TEST(BranchTest, ReplacedDatabaseEndsTransactionsAndNextOneSeesIt) {
  HostedMachine node({});
  node.write({kCreateRows, insert_rows(3)});
  node.commit(node.begin({kSumOfRows}));
  const std::string name = node.begin({"DELETE FROM t"});
  node.commit(node.begin({kSumOfRows}));
  ASSERT_TRUE(node.machine
                  .apply(replica::replacement_by(
                      "PRAGMA page_size=512; CREATE TABLE t AS SELECT 5 n, 'x' filler"))
                  .ok());
  EXPECT_THAT(node.commit(name).why, HasSubstr("replaced"));
  EXPECT_EQ(node.run(node.begin(), {kSumOfRows}), "1 5 1");
}

TEST(BranchTest, EachFailedReadEndsTransactionOrChangesNothing) {
  int ended = 0;
  for (std::uint64_t reads = 0; reads < 30; reads += steps_apart()) {
    HostedMachine node({});
    node.write({kCreateRows, insert_rows(20)});
    ASSERT_TRUE(node.machine.snapshot().ok());
    node.write({insert_rows(20)});
    node.files.fail_read_after(reads);
    Reply reply = node.call({.request = request_of({"UPDATE t SET n = 1", kSumOfRows})});
    node.files.fail_read_after(std::nullopt);
    if (reply.state == State::kGone) {
      ended++;
      // The next transaction may get the same branch.
      reply = node.call({.request = request_of({"UPDATE t SET n = 1", kSumOfRows})});
    }
    EXPECT_EQ(values_in(reply.result), "|40 40 40000") << reads;
    EXPECT_EQ(node.commit(reply.name).state, State::kCommitted);
  }
  EXPECT_GT(ended, 0);
}

TEST(BranchTest, PagesBeyondCacheAreKeptUpToLimit) {
  HostedMachine node({.branches = {.written_bytes_max = 4 << 20}});
  node.write({kCreateRows});
  EXPECT_EQ(node.commit(node.begin({insert_rows(4000), "UPDATE t SET n = 1"})).state,
            State::kCommitted);
  EXPECT_THAT(node.run(node.begin(), {insert_rows(8000)}),
              HasSubstr("the transaction is too large"));
  EXPECT_EQ(node.run(node.begin(), {kSumOfRows}), "4000 4000 4000000");
}

TEST(BranchTest, NoPragmaLiftsLimitOnPages) {
  HostedMachine node({.branches = {.written_bytes_max = 4 << 20}});
  node.write({kCreateRows});
  for (const char* first : {"PRAGMA cache_size=-1000000", "PRAGMA main.cache_spill=OFF",
                            "DELETE FROM t; PRAGMA Cache_Size(99999); SELECT 1",
                            "CREATE TEMP TABLE t(n, filler); PRAGMA temp.cache_size=99999"}) {
    EXPECT_THAT(node.run(node.begin({first}), {insert_rows(8000)}),
                HasSubstr("the transaction is too large"))
        << first;
  }
}

TEST(BranchTest, IgnoredPragmaHasUsualResultAndCausesNoConflict) {
  HostedMachine node({});
  const std::string name = node.begin();
  const Reply reply =
      node.call({.name = name, .request = request_of({"PRAGMA temp_store=MEMORY"})});
  EXPECT_TRUE(reply.result.statements.at(0).rows->columns.empty());
  EXPECT_EQ(node.run(name, {"PRAGMA temp_store", "CREATE TABLE t(a); PRAGMA cache_size=9"}), "0|");
  EXPECT_EQ(node.commit(name).state, State::kCommitted);
}

TEST(BranchTest, TemporaryFilesCountWhateverTempStoreSays) {
  HostedMachine node({.limits = {.bytes_max = 8 << 20}});
  const std::string sort =
      "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 9000) "
      "SELECT count(*) FROM (SELECT DISTINCT randomblob(1000) FROM c)";
  for (const char* first :
       {"SELECT 1", "PRAGMA temp_store=MEMORY", "PRAGMA temp.temp_store=MEMORY"}) {
    for (const std::string& large : {insert_rows(12'000), sort}) {
      const std::string name = node.begin({first, "CREATE TEMP TABLE t(n, filler)"});
      EXPECT_THAT(node.run(name, {large}), HasSubstr("-request-memory")) << first << large;
      EXPECT_EQ(node.host->report().held_bytes, 0);
    }
  }
}

TEST(BranchTest, TransactionsShareOneBudgetAndSmallOnesGoOn) {
  const std::string long_text = "SELECT 1 --" + std::string(7 << 20, 'x');
  for (const std::string& large : {insert_rows(7000), long_text}) {
    HostedMachine node({.limits = {.bytes_max = 16 << 20}});
    node.write({kCreateRows});
    const std::string first = node.begin({large});
    ASSERT_NE(first, "");
    EXPECT_THAT(node.run(node.begin(), {large}), HasSubstr("-request-memory"));
    EXPECT_EQ(node.commit(node.begin({insert_rows(10)})).state, State::kCommitted);
    node.call({.name = first, .end = Call::End::kRollBack});
    EXPECT_EQ(node.commit(node.begin({large})).state, State::kCommitted);
    EXPECT_EQ(node.host->report().held_bytes, 0);
  }
}

TEST(BranchTest, LargeEntryOrResultEndsTransaction) {
  HostedMachine node({.branches = {.record_bytes_max = 1000, .rows_bytes_max = 1000}});
  EXPECT_THAT(node.run(node.begin(), {"SELECT 1 n --" + std::string(1000, 'x')}),
              HasSubstr("transaction is too large"));
  for (const Texts& texts :
       {Texts{"SELECT zeroblob(600)", "SELECT zeroblob(600)"},
        Texts{"WITH c(i) AS (SELECT 1 UNION ALL SELECT i FROM c) SELECT i FROM c"}}) {
    EXPECT_THAT(node.run(node.begin(), texts), HasSubstr("result is too large"));
  }
}

TEST(BranchTest, ReadOfALargeValueLeavesTheCallersThreadAndKeepsTheTransaction) {
  HostedMachine node({});
  node.write({"CREATE TABLE t(v)", "INSERT INTO t VALUES('small')"});
  const Texts read = {"SELECT v FROM t"};
  const std::string name = node.begin(read);
  const std::string large(100'000, '0');
  node.held.emplace();
  EXPECT_EQ(node.run(name, read), "small");
  node.held.reset();
  node.run(name, {"UPDATE t SET v = hex(zeroblob(50000))"});
  node.held.emplace();
  const auto reply = node.start({.name = name, .request = request_of(read)});
  ASSERT_FALSE(reply->has_value());
  std::exchange(node.held, std::nullopt)->front()();
  EXPECT_EQ(values_in((**reply)->result), large);
  node.write({" "});  // so that the reads run again
  EXPECT_EQ(node.commit(name).state, State::kCommitted);
  EXPECT_EQ(node.write(read), large);
}

TEST(BranchTest, EntryIsAppliedOnceAfterFullDisk) {
  for (const char* first : {"SELECT 1", "SAVEPOINT alone"}) {
    HostedMachine node({});
    node.write({kCreateRows});
    const std::string name = node.begin({first, insert_rows(100)});
    ASSERT_EQ(node.commit(name).state, State::kCommitted);

    SimFileSystem files;
    MachineOnDisk member(files, {});
    ASSERT_TRUE(member.open().ok());
    std::vector<command::RequestResult> results;
    ASSERT_TRUE(apply_requests(member, {node.log[0]}, results).ok());
    files.fail_after(0, ENOSPC);
    ASSERT_EQ(apply_requests(member, {node.log[1]}, results).code(), Code::kDiskFull);
    ASSERT_EQ(member.resume().text(), "");
    EXPECT_EQ(member.dump(), node.machine.dump());
    EXPECT_EQ(member.writer().state(), node.machine.writer().state());
  }
}

// Runs random transactions, native requests and plain writes on `node`. If `overlap`, others write
// while a transaction is open; otherwise none may have a conflict.
void run_random_transactions(HostedMachine& node, std::uint64_t seed, bool overlap) {
  replica::RandomStatements statements(seed);
  Random random(seed * 31);
  for (const replica::TestRequest& request : replica::RandomStatements::schema())
    node.write(request.sql);
  for (int i = 0; i < 40; i++) {
    const Begin how{
        .native = random.chance(0.5),
        .session = {
            .last_insert_rowid = 5,
            .foreign_keys = random.chance(0.2) ? std::optional(random.chance(0.5)) : std::nullopt}};
    const std::string name = node.call({.begin = how}).name;
    std::string ran;
    for (std::uint64_t left = random.below(6); left > 0; left--) {
      const std::string sql = statements.statement();
      ran += sql + "\n  -> " + node.run(name, {sql}) + "\n";
      if (overlap && random.chance(0.3)) node.write({statements.statement()});
    }
    // With an entry in between, the reads run again.
    if (random.chance(0.7)) node.write({" "});
    const Reply reply = node.commit(name);
    // SQLite refuses this setting in a transaction that has a temporary object. A branch ignores
    // it, so only the commit finds that out.
    const bool is_refused_late = reply.why.find("PRAGMA temp_store=") != std::string::npos;
    ASSERT_TRUE(overlap || is_refused_late || reply.state != State::kConflict) << reply.why << "\n"
                                                                               << ran;
    node.call({.name = name, .end = Call::End::kRollBack});
    node.apply(request_of(
        {statements.statement()},
        {.transaction = random.chance(0.5), .unified = true, .native = random.chance(0.7)}));
  }
}

// The same log must give the same results and content on a member that applies it in random groups,
// or without groups, and restarts.
void expect_same_on_other_member(HostedMachine& node, MachineOnDisk::Options options,
                                 Random& random) {
  SimFileSystem files;
  MachineOnDisk member(files, options);
  ASSERT_TRUE(member.open().ok());
  while (member.index() < node.log.size()) {
    const std::size_t at = member.index();
    const auto first = node.log.begin() + static_cast<std::ptrdiff_t>(at);
    const auto size =
        static_cast<std::ptrdiff_t>(std::min(1 + random.below(9), node.log.size() - at));
    std::vector<command::RequestResult> results;
    ASSERT_EQ(apply_requests(member, {first, first + size}, results, options.foreign_keys).text(),
              "");
    for (std::size_t i = 0; i < results.size(); i++) {
      ASSERT_EQ(replica::text_of(results[i]), node.results[at + i]) << "entry " << at + i;
    }
    if (random.chance(0.4)) {
      ASSERT_EQ(member.snapshot().text(), "");
    }
    if (!random.chance(0.2)) continue;
    member.close();
    ASSERT_TRUE(member.open().ok());
  }
  EXPECT_EQ(member.dump(), node.machine.dump());
  EXPECT_EQ(member.writer().state(), node.machine.writer().state());
}

TEST(BranchTest, RandomTransactionsHaveSameVerdictOnAllMembersAndNoConflictIfAlone) {
  std::uint64_t committed = 0;
  for (const std::uint64_t seed : seeds(24)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    MachineOnDisk::Options options{.foreign_keys = seed % 4 < 2};
    HostedMachine node({.machine = options});
    ASSERT_NO_FATAL_FAILURE(run_random_transactions(node, seed, /*overlap=*/seed % 2 == 0));
    committed += node.host->report().committed;
    ASSERT_NO_FATAL_FAILURE(expect_same_on_other_member(node, options, random));
    options.group_max = 0;
    ASSERT_NO_FATAL_FAILURE(expect_same_on_other_member(node, options, random));
  }
  EXPECT_GT(committed, 10);
}

TEST(BranchTest, SmallWritesOfAKnownBranchNeedNoOtherThread) {
  HostedMachine node({});
  const std::string of_one = "UPDATE t SET n = n + 1 WHERE rowid = 1";
  const std::string of_all = "UPDATE t SET n = n + 1";
  node.write({kCreateRows, insert_rows(2)});
  EXPECT_EQ(node.commit(node.begin({of_one, of_all})).state, State::kCommitted);
  const std::string name = node.begin({of_one});
  node.held.emplace();
  EXPECT_EQ(node.run(name, {of_one}), "");
  EXPECT_EQ(node.run(name, {of_all}), "no reply");
  std::exchange(node.held, std::nullopt)->front()();
  EXPECT_EQ(node.commit(name).state, State::kCommitted);
  EXPECT_EQ(node.write({"SELECT n FROM t"}), "6 4");
}

TEST(BranchTest, DeletingALargeValueNeedsAnotherThread) {
  HostedMachine node({});
  const std::string remove = "DELETE FROM t WHERE rowid = (SELECT n FROM next WHERE rowid = 1)";
  const std::string advance = "UPDATE next SET n = n + 1 WHERE rowid = 1";
  node.write({"CREATE TABLE t(n UNIQUE, filler)", "CREATE TABLE next AS SELECT 1 AS n",
              "INSERT INTO t VALUES(1, ''), (2, ''), (3, zeroblob(2000000)), (4, '')"});
  const std::string name = node.begin({remove, advance});
  node.held.emplace();
  ASSERT_EQ(node.run(name, {remove}), "");
  ASSERT_EQ(node.run(name, {advance}), "");
  ASSERT_EQ(node.run(name, {remove}), "no reply");
  std::exchange(node.held, std::nullopt)->front()();
  EXPECT_EQ(node.run(name, {"PRAGMA integrity_check"}), "ok");
  EXPECT_EQ(node.commit(name).state, State::kCommitted);
  EXPECT_EQ(node.write({"SELECT n FROM t"}), "4");
}

TEST(BranchTest, SmallWriteThatMeetsALargeValueRunsOnce) {
  HostedMachine node({});
  // First the row gets too large, and later the value.
  const std::string grow = "UPDATE t SET n = n + 1, filler = filler || filler WHERE rowid = 1";
  node.write({"CREATE TABLE t(n UNIQUE, filler, more)",
              "INSERT INTO t VALUES(0, hex(zeroblob(2000)), zeroblob(40000))"});
  const std::string name = node.begin();
  for (int i = 0; i < 5; i++) EXPECT_EQ(node.run(name, {grow}), "");
  EXPECT_EQ(node.run(name, {"SELECT n, length(filler), total_changes() FROM t WHERE n = 5"}),
            "5 128000 5");
  node.write({"SELECT 'makes the commit check the read, too'"});
  EXPECT_EQ(node.commit(name).state, State::kCommitted);
}

}  // namespace
}  // namespace rqlite::transactions
