#include "services/transactions/host.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "transactions/hosted_machine.h"

namespace rqlite::transactions {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr const char* kReadFirst = "SELECT n FROM t WHERE id = 1";

class HostTest : public ::testing::Test {
 protected:
  HostTest() {
    node.write(
        {"CREATE TABLE t(id INTEGER PRIMARY KEY, n)", "INSERT INTO t VALUES(1, 10), (2, 20)"});
  }

  // Makes kReadFirst a statement at which transactions take turns.
  void have_conflict() {
    const std::string name = node.begin({kReadFirst});
    node.write({"UPDATE t SET n = n + 1 WHERE id = 1"});
    ASSERT_EQ(node.commit(name, {"UPDATE t SET n = 0 WHERE id = 2"}).state, State::kConflict);
  }
  void release_held() {
    auto held = std::exchange(node.held, std::nullopt);
    for (auto& work : *held) work();
  }

  HostedMachine node{{.limits = {.open_max = 3}}};
};

TEST_F(HostTest, ChangesAreHiddenUntilCommit) {
  const std::string name = node.begin({"UPDATE t SET n = 11 WHERE id = 1"});
  EXPECT_EQ(node.run(name, {kReadFirst}), "11");
  EXPECT_EQ(node.write({kReadFirst}), "10");
  EXPECT_EQ(node.commit(name).state, State::kCommitted);
  EXPECT_EQ(node.write({kReadFirst}), "11");
}

TEST_F(HostTest, ReaderKeepsItsViewAndCommitsWithoutEntry) {
  const std::string name = node.begin();
  const raft::Index view = node.machine.machine().now().index;
  node.write({"DELETE FROM t"});
  EXPECT_EQ(node.run(name, {kReadFirst}), "10");
  const Reply reply = node.commit(name);
  EXPECT_EQ(reply.state, State::kCommitted);
  EXPECT_EQ(reply.index, view);
  EXPECT_EQ(node.log.size(), 2);
}

TEST_F(HostTest, UsedBranchBeginsWithoutAnotherThreadAndSeesNewRows) {
  node.commit(node.begin({kReadFirst}));
  node.write({"UPDATE t SET n = 11 WHERE id = 1"});
  node.held.emplace();
  EXPECT_EQ(node.run("", {kReadFirst}), "11");
}

TEST_F(HostTest, BeginThatReadsTheSchemaOrRunsASetupLeavesTheCallersThread) {
  const auto leaves = [this](Call call) {
    node.held.emplace();
    const HostedMachine::Awaited reply = node.start(std::move(call));
    const bool has_left = !reply->has_value();
    release_held();
    EXPECT_EQ(node.commit(reply->value()->name).state, State::kCommitted);
    return has_left;
  };
  EXPECT_TRUE(leaves({}));
  EXPECT_FALSE(leaves({}));
  node.write({"CREATE TABLE u(n)"});
  EXPECT_TRUE(leaves({}));
  Call with_setup;
  with_setup.begin.script = true;
  with_setup.begin.session.setup = "PRAGMA recursive_triggers=1;";
  EXPECT_TRUE(leaves(with_setup));
}

TEST_F(HostTest, ChangedReadIsConflictAndStoresNothing) {
  const std::string name = node.begin({"UPDATE t SET n = 0 WHERE id = 2", kReadFirst});
  node.write({"UPDATE t SET n = 99 WHERE id = 1"});
  const Reply reply = node.commit(name);
  EXPECT_EQ(reply.state, State::kConflict);
  EXPECT_THAT(reply.why, StartsWith("database is locked"));
  EXPECT_THAT(reply.why, HasSubstr(kReadFirst));
  EXPECT_EQ(node.write({"SELECT n FROM t"}), "99 20");
}

TEST_F(HostTest, CommitSaysHowManyStepsAllStatementsTook) {
  const std::string count =
      "WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 1000) SELECT count(*) FROM c";
  const auto steps_of = [this](Texts texts) {
    texts.emplace_back("UPDATE t SET n = 0");
    EXPECT_EQ(node.commit(node.begin(texts)).state, State::kCommitted);
    return command::RequestReader(command::first_request(node.log.back())).branch_steps().value();
  };
  const std::uint64_t none = steps_of({});
  const std::uint64_t once = steps_of({count}) - none;
  EXPECT_GT(once, 1000);
  EXPECT_EQ(steps_of({count, count}) - none, 2 * once);
}

TEST_F(HostTest, RelativeUpdatesHaveNoConflict) {
  const std::string one = node.begin({"UPDATE t SET n = n + 1"});
  const std::string two = node.begin({"UPDATE t SET n = n + 2"});
  EXPECT_EQ(node.commit(two).state, State::kCommitted);
  EXPECT_EQ(node.commit(one).state, State::kCommitted);
  EXPECT_EQ(node.write({"SELECT n FROM t"}), "13 23");
}

TEST_F(HostTest, WriteSkewAndPhantomsAreConflicts) {
  const std::string one = node.begin({"SELECT sum(n) FROM t", "UPDATE t SET n = 0 WHERE id = 1"});
  const std::string two = node.begin({"SELECT sum(n) FROM t", "UPDATE t SET n = 0 WHERE id = 2"});
  const std::string three =
      node.begin({"SELECT id FROM t WHERE n = 0", "INSERT INTO t VALUES(9, 9)"});
  EXPECT_EQ(node.commit(one).state, State::kCommitted);
  EXPECT_EQ(node.commit(two).state, State::kConflict);
  EXPECT_EQ(node.commit(three).state, State::kConflict);
}

TEST_F(HostTest, ErrorThatClientSawMustRecur) {
  const std::string name = node.begin();
  EXPECT_THAT(node.run(name, {"INSERT INTO t VALUES(1, 0)"}), HasSubstr("UNIQUE"));
  node.write({"DELETE FROM t WHERE id = 1"});
  EXPECT_EQ(node.commit(name, {"INSERT INTO t VALUES(3, 0)"}).state, State::kConflict);
}

TEST_F(HostTest, FailedLastStatementLeavesTransactionOpen) {
  const std::string name = node.begin({"DELETE FROM t WHERE id = 2"});
  EXPECT_EQ(node.commit(name, {"INSERT INTO t VALUES(1, 0)"}).state, State::kOpen);
  EXPECT_EQ(node.commit(name).state, State::kCommitted);
  EXPECT_EQ(node.write({"SELECT id FROM t"}), "1");
}

TEST_F(HostTest, OrRollbackEndsTransactionBeforeNextStatement) {
  const std::string name = node.begin({"DELETE FROM t WHERE id = 2"});
  const Reply reply =
      node.commit(name, {"INSERT OR ROLLBACK INTO t VALUES(1, 0)", "DELETE FROM t"});
  EXPECT_EQ(reply.state, State::kRolledBack);
  EXPECT_EQ(reply.result.statements.size(), 1);
  EXPECT_EQ(node.commit(name).state, State::kGone);
  EXPECT_EQ(node.write({"SELECT count(*) FROM t"}), "2");
}

TEST_F(HostTest, StatementsCannotEndTransaction) {
  node.write({"COMMIT"});  // the writer has it prepared now
  const std::string name = node.begin({"DELETE FROM t WHERE id = 2", kReadFirst});
  for (const char* sql :
       {"COMMIT", "END", "ROLLBACK", "BEGIN", "DELETE FROM t; COMMIT", "BEGIN READONLY"}) {
    EXPECT_THAT(node.run(name, {sql}), HasSubstr("cannot be statements of a transaction")) << sql;
  }
  EXPECT_EQ(node.commit(name).state, State::kCommitted);
  EXPECT_EQ(node.write({"SELECT id FROM t"}), "1");
}

TEST_F(HostTest, DeferredForeignKeyIsCheckedAtCommitOnBranchAndInLog) {
  node.write({"CREATE TABLE child(p REFERENCES t DEFERRABLE INITIALLY DEFERRED)"});
  const std::string name = node.call({.begin = {.session = {.foreign_keys = true}},
                                      .request = request_of({"INSERT INTO child VALUES(2), (3)"})})
                               .name;
  const Reply early = node.commit(name);
  EXPECT_EQ(early.state, State::kOpen);
  EXPECT_EQ(early.result.error, "FOREIGN KEY constraint failed");
  node.run(name, {"INSERT INTO t VALUES(3, 0)"});
  node.write({"DELETE FROM t WHERE id = 2"});
  EXPECT_EQ(node.commit(name).state, State::kConflict);
  EXPECT_EQ(node.write({"PRAGMA foreign_keys", "SELECT count(*) FROM child"}), "0|0");
}

TEST_F(HostTest, ReadOnlyTransactionRefusesWritesAndNextOneMayWrite) {
  const std::string name = node.call({.begin = {.reads_only = true}}).name;
  EXPECT_THAT(node.run(name, {"DELETE FROM t"}), HasSubstr("readonly"));
  EXPECT_EQ(node.commit(name).state, State::kCommitted);
  EXPECT_EQ(node.commit(node.begin(), {"DELETE FROM t"}).state, State::kCommitted);
  EXPECT_EQ(node.write({"SELECT count(*) FROM t"}), "0");
}

TEST_F(HostTest, TransactionLeavesSharedSessionAlone) {
  const std::string name = node.begin();
  EXPECT_EQ(node.run(name, {"SELECT last_insert_rowid(), total_changes()"}), "0 0");
  EXPECT_EQ(node.commit(name, {"INSERT INTO t VALUES(7, 0)"}).state, State::kCommitted);
  EXPECT_EQ(node.write({"SELECT last_insert_rowid(), changes(), total_changes()"}), "2 2 2");
}

TEST_F(HostTest, CommitStoresTimeAndRandomNumbersThatClientSaw) {
  const std::string name = node.begin();
  const std::string seen =
      node.run(name, {"UPDATE t SET n = random() || CURRENT_TIMESTAMP RETURNING n"});
  node.pass(5s);
  node.write({"SELECT 1"});
  EXPECT_EQ(node.commit(name).state, State::kCommitted);
  EXPECT_EQ(node.write({"SELECT n FROM t"}), seen);
}

TEST_F(HostTest, ReadsThatDifferBetweenMembersDoNotDecide) {
  const Texts local = {"PRAGMA page_count",
                       "PRAGMA database_list",
                       "EXPLAIN SELECT * FROM t",
                       "SELECT count(*) FROM dbstat",
                       "SELECT max(rootpage) FROM sqlite_schema",
                       "SELECT * FROM pragma_page_count",
                       "SELECT 1; PRAGMA page_count",
                       "PRAGMA cache_size=-10"};
  // The second time, the branch has them prepared.
  node.call({.name = node.begin({local[3], local[4], local[5]}), .end = Call::End::kRollBack});
  const std::string name = node.begin(local);
  node.write({"CREATE TABLE large AS SELECT zeroblob(100000)"});
  EXPECT_EQ(node.commit(name, {"DELETE FROM t"}).state, State::kCommitted);
}

TEST_F(HostTest, TextThatBeginsWithLocalReadKeepsEffectAndResultOfItsLastStatement) {
  const std::string local = "SELECT * FROM sqlite_schema; ";
  const std::string undone = node.begin({"SAVEPOINT s", "DELETE FROM t", local + "ROLLBACK TO s"});
  EXPECT_EQ(node.commit(undone).state, State::kCommitted);
  EXPECT_EQ(node.write({"SELECT count(*) FROM t"}), "2");
  const std::string reader = node.begin({local + kReadFirst});
  node.write({"UPDATE t SET n = 0"});
  EXPECT_EQ(node.commit(reader, {"UPDATE t SET n = 11"}).state, State::kConflict);
}

TEST_F(HostTest, TableOrViewWithNameOfBuiltInOneIsOrdinary) {
  node.commit(node.begin({"SELECT count(*) FROM dbstat"}));
  node.write({"CREATE TABLE dbstat AS SELECT 1 n",
              "CREATE VIEW pragma_page_count AS SELECT n FROM dbstat"});
  for (const char* read :
       {"SELECT n FROM dbstat", "SELECT count(*) FROM dbstat", "SELECT * FROM pragma_page_count"}) {
    const std::string name = node.begin({read});
    ASSERT_EQ(node.write({"INSERT INTO dbstat SELECT n FROM dbstat"}), "");
    EXPECT_EQ(node.commit(name, {"UPDATE dbstat SET n = n + 1"}).state, State::kConflict) << read;
  }
  node.level = command::kThirdLevel;
  EXPECT_THAT(node.write({"UPDATE dbstat SET n = n + 1"}), HasSubstr("cannot read"));
}

TEST_F(HostTest, BuiltInTableWithOtherNameDoesNotDecide) {
  node.write({"CREATE VIRTUAL TABLE pages USING dbstat"});
  const std::string name = node.begin({"SELECT count(*) FROM pages"});
  node.write({"CREATE TABLE large AS SELECT zeroblob(100000)"});
  EXPECT_EQ(node.commit(name, {"DELETE FROM t"}).state, State::kCommitted);
}

TEST_F(HostTest, ReadsOfSchemaAndOfFullTextTablesDecide) {
  node.write({"CREATE VIRTUAL TABLE f USING fts5(x)"});
  const std::string search = node.begin({"SELECT x FROM f('a')", "DELETE FROM t"});
  const std::string columns = node.begin({"PRAGMA table_info(t)", "DELETE FROM t"});
  node.write({"INSERT INTO f VALUES('a')", "ALTER TABLE t ADD COLUMN more"});
  EXPECT_EQ(node.commit(search).state, State::kConflict);
  EXPECT_EQ(node.commit(columns).state, State::kConflict);
}

TEST_F(HostTest, NextTransactionPlansWithNewStatistics) {
  node.write({"CREATE TABLE s(a, b)", "CREATE INDEX by_a ON s(a)", "CREATE INDEX by_b ON s(b)",
              "INSERT INTO s VALUES(1, 1)", "ANALYZE"});
  const std::string plan = "EXPLAIN QUERY PLAN SELECT * FROM s WHERE a = 1 AND b = 1";
  for (const std::string index : {"by_a", "by_b"}) {
    node.write({"UPDATE sqlite_stat1 SET stat = iif(idx = '" + index + "', '1000 1', '1000 999')"});
    const std::string name = node.begin();
    EXPECT_THAT(node.run(name, {plan}), HasSubstr(index));
    node.commit(name);
  }
}

TEST_F(HostTest, ConcurrentInsertsKeepIdsThatClientsSaw) {
  node.write({"CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT, n)", "CREATE TABLE audit(n)",
              "CREATE TRIGGER note AFTER INSERT ON a BEGIN INSERT INTO audit VALUES(new.id); END",
              "CREATE VIRTUAL TABLE f USING fts5(x)",
              "CREATE TABLE w(k PRIMARY KEY) WITHOUT ROWID"});
  const auto inserts = [](const std::string& n) {
    return Texts{"INSERT INTO t(n) VALUES(" + n + ") RETURNING id",
                 "INSERT INTO a(n) SELECT " + n + " FROM t WHERE id < 3 RETURNING id",
                 "INSERT INTO f VALUES(" + n + ")", "SELECT last_insert_rowid()",
                 "INSERT INTO w VALUES(" + n + ")"};
  };
  const std::string one = node.begin();
  const std::string two = node.begin();
  EXPECT_EQ(node.run(one, inserts("1")), "3|1 2||1|");
  EXPECT_EQ(node.run(two, inserts("2")), "4|3 4||2|");
  EXPECT_EQ(node.commit(two).state, State::kCommitted);
  EXPECT_EQ(node.commit(one).state, State::kCommitted);
  EXPECT_EQ(node.write({"SELECT * FROM a", "SELECT rowid, n FROM audit",
                        "SELECT seq FROM sqlite_sequence", "SELECT rowid FROM f('1')"}),
            "1 1 2 1 3 2 4 2|1 1 2 2 3 3 4 4|4|1");
}

TEST_F(HostTest, LoneClientGetsIdsOfSqlite) {
  const std::string insert = "INSERT INTO t(n) VALUES(0) RETURNING id";
  node.call({.name = node.begin({insert}), .end = Call::End::kRollBack});
  EXPECT_EQ(node.run(node.begin(), {"SAVEPOINT s", insert, "ROLLBACK TO s", insert, insert}),
            "|3||3|4");
}

TEST_F(HostTest, LargeIdThatIsNotCommittedMovesNoSequence) {
  node.write({"CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT)"});
  const std::string insert = "INSERT INTO a VALUES(NULL)";
  node.begin({"INSERT INTO a VALUES(1 << 62)", insert});
  EXPECT_EQ(node.commit(node.begin(), {insert}).state, State::kCommitted);
  EXPECT_EQ(node.write({"SELECT seq FROM sqlite_sequence"}), "1");
}

TEST_F(HostTest, NewTableBeginsWithFirstIdWhateverOthersDoUnderItsName) {
  const Texts migration = {"DROP TABLE t", "CREATE TABLE t(n)", "CREATE TABLE u(n)",
                           "INSERT INTO t VALUES(0) RETURNING rowid",
                           "INSERT INTO u VALUES(0) RETURNING rowid"};
  EXPECT_EQ(node.run(node.begin(), migration), "|||1|1");
  EXPECT_EQ(node.run(node.begin(), migration), "|||1|1");
}

TEST_F(HostTest, TakenIdIsConflictAndNextTransactionLeavesRoom) {
  const std::string insert = "INSERT INTO t(n) VALUES(0)";
  for (const State expected : {State::kConflict, State::kCommitted}) {
    const std::string name = node.begin({insert});
    node.write({insert});
    EXPECT_EQ(node.commit(name).state, expected);
  }
  EXPECT_EQ(node.write({"SELECT id FROM t"}), "1 2 3 4 20");
}

TEST_F(HostTest, TakenIdOfAnyRowIsConflictFromFourthLevelOn) {
  for (const auto& [level, expected] : {std::pair(command::kThirdLevel, State::kCommitted),
                                        {command::kFourthLevel, State::kConflict}}) {
    HostedMachine other({});
    other.level = level;
    other.write({"CREATE TABLE t(n)", "CREATE TABLE audit(n)",
                 "CREATE TRIGGER note AFTER DELETE ON t BEGIN INSERT INTO audit VALUES(0); END",
                 "INSERT INTO t VALUES(0)"});
    // The first of three ids is taken, and the last one, which the result shows, is not.
    const std::string rows = other.begin({"INSERT INTO t VALUES(1), (2), (3)"});
    const std::string trigger = other.begin({"DELETE FROM t WHERE n = 0"});
    other.write({"INSERT INTO t(rowid) VALUES(2), (100)", "INSERT INTO audit VALUES(1)"});
    EXPECT_EQ(other.commit(rows).state, expected);
    EXPECT_EQ(other.commit(trigger).state, expected);
  }
}

TEST_F(HostTest, TakenIdThatNoRowUsesIsNoConflict) {
  node.write({"CREATE TABLE u(k UNIQUE, n)", "INSERT INTO u VALUES('a', 1)"});
  const std::string name =
      node.begin({"INSERT INTO u VALUES('a', 1) ON CONFLICT DO UPDATE SET n = n + 1",
                  "INSERT OR IGNORE INTO u VALUES('a', 0)"});
  node.write({"INSERT INTO u VALUES('b', 5)"});
  EXPECT_EQ(node.commit(name).state, State::kCommitted);
  EXPECT_EQ(node.write({"SELECT n FROM u"}), "2 5");
}

TEST_F(HostTest, WaiterForTurnSeesChangeOfHolder) {
  have_conflict();
  const std::string holder = node.begin({kReadFirst});
  const std::string waiter = node.begin({"INSERT INTO t(n) VALUES(random())"});
  const auto reply = node.start({.name = waiter, .request = request_of({kReadFirst})});
  EXPECT_FALSE(reply->has_value());
  EXPECT_EQ(node.commit(holder, {"UPDATE t SET n = 50 WHERE id = 1"}).state, State::kCommitted);
  ASSERT_TRUE(reply->has_value());
  EXPECT_EQ(values_in((**reply)->result), "50");
  EXPECT_EQ(node.commit(waiter).state, State::kCommitted);
}

TEST_F(HostTest, WaiterKeepsItsViewIfEarlierResultsHaveChanged) {
  have_conflict();
  const std::string holder = node.begin({kReadFirst});
  const std::string waiter = node.begin({"SELECT sum(n) FROM t"});
  const auto reply = node.start({.name = waiter, .request = request_of({kReadFirst})});
  node.commit(holder, {"UPDATE t SET n = 50 WHERE id = 1"});
  EXPECT_EQ(values_in((**reply)->result), "11");
  EXPECT_EQ(node.commit(waiter, {"DELETE FROM t"}).state, State::kConflict);
}

TEST_F(HostTest, MoveToNewViewTakesNoTimeOfCall) {
  // A branch asks for the level whenever it gets a view.
  std::function<void()> on_view = [] {};
  HostedMachine slow({.branches = {.level = [&on_view] {
                        on_view();
                        return command::kLevelMax;
                      }}});
  on_view = [&slow] { slow.machine.clock().advance(1s); };
  slow.write({"CREATE TABLE t AS SELECT 1 id, 10 n"});
  const std::string name = slow.begin();
  const std::string loser = slow.begin({kReadFirst});
  slow.write({"UPDATE t SET n = 11"});
  ASSERT_EQ(slow.commit(loser, {"DELETE FROM t"}).state, State::kConflict);
  const Reply reply =
      slow.call({.name = name, .request = request_of({kReadFirst}), .timeout = 100ms});
  EXPECT_EQ(reply.why + values_in(reply.result), "11");
}

TEST_F(HostTest, SleepingHolderDelaysOneTransactionBriefly) {
  have_conflict();
  node.begin({kReadFirst});
  const auto reply = node.start({.request = request_of({kReadFirst})});
  node.pass(Turns::kWaitMax);
  ASSERT_TRUE(reply->has_value());
  node.commit((**reply)->name);
  EXPECT_NE(node.begin({kReadFirst}), "");
}

Call immediate(const Texts& texts = {kReadFirst}) {
  return {.begin = {.is_immediate = true}, .request = request_of(texts)};
}

TEST_F(HostTest, ImmediateTransactionsRunOneAtATimeInOrderOfArrival) {
  std::vector<HostedMachine::Awaited> replies;
  replies.reserve(6);
  // More than may be open at once.
  for (int i = 0; i < 6; i++) replies.push_back(node.start(immediate()));
  for (std::size_t i = 0; i < replies.size(); i++) {
    ASSERT_TRUE(replies[i]->has_value());
    EXPECT_TRUE(i + 1 == replies.size() || !replies[i + 1]->has_value());
    EXPECT_EQ(values_in((**replies[i])->result), std::to_string(10 + i));
    EXPECT_EQ(node.commit((**replies[i])->name, {"UPDATE t SET n = n + 1"}).state,
              State::kCommitted);
    node.pass(0s);
  }
}

TEST_F(HostTest, OnlyImmediateTransactionsThatMayWriteWaitForTheLock) {
  node.call(immediate());
  EXPECT_EQ(node.commit(node.begin(), {"DELETE FROM t"}).state, State::kCommitted);
  EXPECT_EQ(node.call({.begin = {.reads_only = true, .is_immediate = true}}).state, State::kOpen);
}

TEST_F(HostTest, SingleWritesShareTheLockInTheirTurn) {
  std::vector<std::shared_ptr<const void>> writes;
  const auto write = [&] {
    node.host->share_lock(
        [&](std::shared_ptr<const void> held) { writes.push_back(std::move(held)); });
  };
  write();
  write();
  const auto transaction = node.start(immediate());
  write();
  write();
  ASSERT_EQ(writes.size(), 2u);
  writes.pop_back();
  node.pass(0s);
  EXPECT_FALSE(transaction->has_value());
  writes.clear();
  node.pass(0s);
  ASSERT_TRUE(transaction->has_value());
  EXPECT_TRUE(writes.empty());
  node.commit((**transaction)->name);
  node.pass(0s);
  EXPECT_EQ(writes.size(), 2u);
}

TEST_F(HostTest, CommitOfALibsqlClientWaitsForTheLock) {
  const std::string deferred =
      node.call({.begin = {.native = true}, .request = request_of({"DELETE FROM t"})}).name;
  const std::string holder = node.call(immediate()).name;
  const auto commit = node.start({.name = deferred, .end = Call::End::kCommit});
  EXPECT_FALSE(commit->has_value());
  node.commit(holder);
  node.pass(0s);
  ASSERT_TRUE(commit->has_value());
  EXPECT_EQ((**commit)->state, State::kCommitted);
  EXPECT_EQ(node.call(immediate()).state, State::kOpen);
}

TEST_F(HostTest, SleeperLosesTheLockAndCommitsOnlyAfterTheNextHolder) {
  const std::string sleeper = node.call(immediate()).name;
  const auto next = node.start(immediate());
  node.pass(WriteLock::kIdleMax - 1s);
  EXPECT_FALSE(next->has_value());
  node.pass(1200ms);
  ASSERT_TRUE(next->has_value());
  const auto late = node.start(
      {.name = sleeper, .request = request_of({"UPDATE t SET n = 0"}), .end = Call::End::kCommit});
  EXPECT_FALSE(late->has_value());
  EXPECT_EQ(node.commit((**next)->name, {"UPDATE t SET n = 11"}).state, State::kCommitted);
  node.pass(0s);
  ASSERT_TRUE(late->has_value());
  EXPECT_EQ((**late)->state, State::kConflict);
  EXPECT_EQ(node.call(immediate()).state, State::kOpen);
}

TEST_F(HostTest, WaitForTheLockEndsAtItsLimitOrWhenTheNodeStops) {
  const std::string holder = node.call(immediate()).name;
  const auto late = node.start(immediate());
  for (Nanos passed = 0s; passed <= WriteLock::kWaitMax; passed += 1s) {
    node.pass(1s);
    node.run(holder, {"SELECT 1"});
  }
  ASSERT_TRUE(late->has_value());
  EXPECT_EQ((*late)->error().code(), Code::kFull);
  const auto last = node.start(immediate());
  node.host->close();
  ASSERT_TRUE(last->has_value());
  EXPECT_EQ((*last)->error().code(), Code::kUnavailable);
}

TEST_F(HostTest, ImmediateTransactionThatCannotBeginLeavesTheLockFree) {
  const Texts names = {node.begin(), node.begin(), node.begin()};
  EXPECT_EQ((*node.start(immediate()))->error().code(), Code::kFull);
  node.commit(names[0]);
  EXPECT_EQ(node.call(immediate()).state, State::kOpen);
}

TEST_F(HostTest, UserWhoMayNotWriteAnyMoreCommitsNothing) {
  const std::string name = node.begin({"DELETE FROM t"});
  const Reply reply =
      node.call({.name = name, .begin = {.reads_only = true}, .end = Call::End::kCommit});
  EXPECT_THAT(reply.why, HasSubstr("may not write any more"));
  EXPECT_EQ(node.write({"SELECT count(*) FROM t"}), "2");
}

TEST_F(HostTest, IdleTransactionExpiresAndNextCallSaysWhy) {
  const std::string name = node.begin({"DELETE FROM t"});
  node.pass(9s);
  EXPECT_EQ(node.run(name, {"SELECT 1"}), "1");
  node.pass(11s);
  EXPECT_EQ(node.host->report().open, 0);
  EXPECT_EQ(node.host->report().aborted, 1);
  const Reply reply = node.commit(name);
  EXPECT_EQ(reply.state, State::kGone);
  EXPECT_THAT(reply.why, HasSubstr("no request for 10s"));
}

TEST_F(HostTest, BusyTransactionExpiresByItsAge) {
  const std::string name = node.begin();
  for (int i = 0; i < 11; i++) {
    node.pass(5s);
    ASSERT_EQ(node.run(name, {"SELECT 1"}), "1");
  }
  node.pass(5s);
  EXPECT_THAT(node.run(name, {"SELECT 1"}), HasSubstr("-transaction-timeout"));
}

TEST_F(HostTest, TooManyOpenTransactionsAreRefusedUntilOneEnds) {
  const Texts names = {node.begin(), node.begin(), node.begin()};
  EXPECT_EQ((*node.start({}))->error().code(), Code::kFull);
  node.commit(names[0]);
  EXPECT_NE(node.begin(), "");
}

TEST_F(HostTest, NoUserGetsAllPlaces) {
  HostedMachine guarded({.limits = {.open_max = 64, .has_users = true}});
  for (const auto& [user, expected] : {std::pair("", 56), {"ann", 7}, {"bob", 1}}) {
    int begun = 0;
    while (guarded.call({.user = user}).state == State::kOpen) begun++;
    EXPECT_EQ(begun, expected);
  }
}

TEST_F(HostTest, OtherUserFindsNeitherTransactionNorOutcome) {
  const std::string name = node.call({.user = "ann"}).name;
  const Call of_bob{.name = name, .user = "bob", .end = Call::End::kCommit};
  EXPECT_EQ(node.call(of_bob).state, State::kGone);
  EXPECT_EQ(node.call({.name = name, .user = "ann", .end = Call::End::kCommit}).state,
            State::kCommitted);
  EXPECT_EQ(node.call(of_bob).state, State::kGone);
}

TEST_F(HostTest, CallWithOldNumberIsRefusedUnlessItRollsBack) {
  const std::string name = node.begin();
  EXPECT_EQ(node.call({.name = name, .number = 1}).state, State::kOpen);
  EXPECT_THAT(node.call({.name = name, .number = 1}).why, StartsWith("error"));
  EXPECT_EQ(node.call({.name = name, .number = 1, .end = Call::End::kRollBack}).state,
            State::kRolledBack);
}

TEST_F(HostTest, RepeatedCommitRunsNothingTwice) {
  const std::string name = node.begin();
  const Call commit{.name = name, .end = Call::End::kCommit};
  node.run(name, {"UPDATE t SET n = n + 1"});
  node.held.emplace();
  const auto first = node.start(commit);
  const auto during = node.start(commit);
  const auto rollback = node.start({.name = name, .end = Call::End::kRollBack});
  release_held();
  EXPECT_EQ((**rollback)->stored, Stored::kYes);
  EXPECT_EQ((**first)->state, State::kCommitted);
  EXPECT_EQ((**during)->index, (**first)->index);
  EXPECT_EQ(node.commit(name, {"UPDATE t SET n = n + 1"}).index, (**first)->index);
  EXPECT_EQ(node.write({kReadFirst}), "11");
  node.pass(Outcomes::kKeptFor + 1s);
  EXPECT_EQ(node.commit(name).state, State::kGone);
  EXPECT_EQ(node.commit(name).stored, Stored::kUnknown);
}

TEST_F(HostTest, CallsDuringStatementsOfCommitGetItsOutcome) {
  const Bytes update = request_of({"UPDATE t SET n = n + 1"});
  const Call commit{.name = node.begin(), .request = update, .end = Call::End::kCommit};
  node.held.emplace();
  node.start(commit);
  const auto copy = node.start(commit);
  const auto other = node.start({.name = commit.name, .request = update});
  ASSERT_FALSE(copy->has_value() || other->has_value());
  release_held();
  EXPECT_EQ((**copy)->state, State::kCommitted);
  EXPECT_EQ((**other)->stored, Stored::kYes);
  EXPECT_EQ(node.write({kReadFirst}), "11");
}

TEST_F(HostTest, CopyOfCommitWhoseStatementFailsRunsNothingAgain) {
  const Call commit{.name = node.begin(),
                    .request = request_of({"UPDATE t SET n = n + 1", "nonsense"}),
                    .end = Call::End::kCommit};
  node.held.emplace();
  node.start(commit);
  const auto copy = node.start(commit);
  const auto other = node.start({.name = commit.name});
  release_held();
  ASSERT_TRUE((*copy)->ok());
  EXPECT_EQ((**copy)->state, State::kOpen);
  EXPECT_EQ((*other)->error().code(), Code::kInvalid);
  EXPECT_EQ(node.run(commit.name, {kReadFirst}), "11");
}

TEST_F(HostTest, RollbackStopsRunningCallAndOthersAreRefused) {
  const std::string name = node.begin();
  node.held.emplace();
  const auto running = node.start({.name = name, .request = request_of({"DELETE FROM t"})});
  EXPECT_THAT(node.run(name, {"SELECT 1"}), HasSubstr("serves another request"));
  EXPECT_EQ(node.call({.name = name, .end = Call::End::kRollBack}).state, State::kRolledBack);
  release_held();
  EXPECT_EQ((**running)->state, State::kRolledBack);
}

TEST_F(HostTest, RollbackDuringStatementsOfCommitPreventsIt) {
  const std::string name = node.begin();
  node.held.emplace();
  const auto running = node.start(
      {.name = name, .request = request_of({"DELETE FROM t"}), .end = Call::End::kCommit});
  EXPECT_EQ(node.call({.name = name, .end = Call::End::kRollBack}).state, State::kRolledBack);
  release_held();
  EXPECT_EQ((**running)->state, State::kRolledBack);
  EXPECT_EQ(node.write({"SELECT count(*) FROM t"}), "2");
}

TEST_F(HostTest, CommitWithoutAnswerIsUnknownAndRefusedOneIsGone) {
  for (const auto& [code, state] :
       {std::pair(Code::kUnknown, State::kUnknown), {Code::kNoLeader, State::kGone}}) {
    node.commits_fail = {code, "no luck"};
    const std::string name = node.begin({"DELETE FROM t"});
    EXPECT_EQ(node.commit(name).state, state);
    EXPECT_EQ(node.commit(name).state, state);
    EXPECT_EQ(node.call({.name = name}).state, state);
    EXPECT_EQ(node.call({.name = name, .end = Call::End::kRollBack}).state, state);
  }
}

TEST_F(HostTest, KeyIsUsedUpByCommitButNotByConflict) {
  const auto attempt = [this](bool is_disturbed) {
    const std::string name = node.begin({"UPDATE t SET n = n + 1 WHERE id = 1 RETURNING n"});
    if (is_disturbed) node.write({"UPDATE t SET n = 100"});
    return node.call({.name = name, .end = Call::End::kCommit, .key = "k"});
  };
  EXPECT_EQ(attempt(true).state, State::kConflict);
  EXPECT_EQ(attempt(false).result.key, command::RequestResult::Key::kFirst);
  const Reply again = attempt(false);
  EXPECT_EQ(again.state, State::kCommitted);
  EXPECT_EQ(again.result.key, command::RequestResult::Key::kReplayed);
  EXPECT_EQ(node.write({kReadFirst}), "101");
}

TEST_F(HostTest, CommitSaysHowItsKeyWasUsedAlsoWhenAskedAgain) {
  using Key = command::RequestResult::Key;
  Bytes keyed;
  command::RequestBuilder(keyed, {}, "plain").begin_statement("SELECT 1");
  node.apply(keyed);
  Call commit{.name = node.begin({"DELETE FROM t"}), .end = Call::End::kCommit, .key = "plain"};
  const Reply refused = node.call(commit);
  EXPECT_EQ(refused.state, State::kRolledBack);
  EXPECT_EQ(refused.result.key, Key::kReused);
  commit.key = "k";
  for (const Key expected : {Key::kFirst, Key::kReplayed}) {
    commit.name = node.begin({"DELETE FROM t"});
    node.call(commit);
    EXPECT_EQ(node.call(commit).result.key, expected);
  }
}

TEST_F(HostTest, ClosedHostCommitsNothing) {
  const std::string name = node.begin({"DELETE FROM t"});
  node.host->close();
  EXPECT_THAT(node.commit(name).why, HasSubstr("its node has stopped"));
  EXPECT_EQ(node.log.size(), 1);
}

}  // namespace
}  // namespace rqlite::transactions
