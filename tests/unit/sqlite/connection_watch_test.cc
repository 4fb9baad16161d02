#include <gtest/gtest.h>

#include "sqlite/connection_fixture.h"
#include "storage/sqlite/connection.h"

namespace rqlite::sqlite {
namespace {

class WatchTest : public ConnectionTest {};

// SQLite itself would plan without statistics from then on.
TEST_F(WatchTest, InterruptedSchemaReadIsRepeated) {
  apply(
      "CREATE TABLE t(few, many); CREATE INDEX of_many ON t(many); CREATE INDEX of_few ON t(few);"
      "INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 500) "
      "SELECT i % 2, i FROM n; ANALYZE");
  constexpr const char* kPlan = "EXPLAIN QUERY PLAN SELECT * FROM t WHERE few = 1 AND many = 7";
  const std::string expected = run(replica_.reader(), kPlan);
  ASSERT_NE(expected.find("of_many"), std::string::npos) << expected;
  bool interrupted = true;
  for (int allowed = 0; interrupted; allowed++) {
    auto reader = Connection::open_reader(replica_.path(), false);
    ASSERT_TRUE(reader.ok());
    ASSERT_TRUE((*reader)->forget_schema().ok());
    (*reader)->ask_every(1);
    int left = allowed;
    (*reader)->watch([&left] { return left-- <= 0; });
    Fault fault = Fault::kNone;
    run(**reader, "SELECT count(*) FROM t", &fault);
    (*reader)->end_watch();
    interrupted = fault == Fault::kInterrupt && allowed < 3000;
    ASSERT_EQ(run(**reader, kPlan), expected) << "after " << allowed << " questions";
  }
}

TEST_F(WatchTest, InterruptWhilePreparingIsNoErrorOfTheStatement) {
  apply("CREATE TABLE t(a, b)");
  replica_.reader().ask_every(1);
  // A virtual table declares its columns at its first use.
  for (const char* sql :
       {"SELECT a, sum(a) OVER (ORDER BY a) FROM t", "SELECT name FROM pragma_table_xinfo('t')",
        "SELECT value FROM json_each('[1]')",
        "WITH c AS (SELECT a FROM t UNION SELECT b FROM t) SELECT * FROM c, c AS d"}) {
    Fault fault = Fault::kInterrupt;
    for (int allowed = 0; fault == Fault::kInterrupt; allowed++) {
      int left = allowed;
      replica_.reader().watch([&left] { return left-- <= 0; });
      fault = replica_.reader().execute(sql).fault;
      replica_.reader().end_watch();
    }
    EXPECT_EQ(fault, Fault::kNone) << sql;
  }
}

// Whether the transaction is stored decides whether its writes are applied again.
TEST_F(WatchTest, InterruptedCommitSaysWhetherItTookEffect) {
  apply("CREATE TABLE t(v)");
  writer().ask_every(1);
  int stored = 0;
  int lost = 0;
  for (int at = 0; at < 20; at++) {
    ASSERT_TRUE(writer().execute("BEGIN; INSERT INTO t VALUES(1)").ok());
    int question = 0;
    writer().watch([&] { return question++ == at; });
    const bool committed = writer().commit().ok();
    writer().end_watch();
    ASSERT_TRUE(writer().roll_back().ok());
    (committed ? stored : lost)++;
    ASSERT_EQ(run(replica_.reader(), "SELECT count(*) FROM t"), std::to_string(stored));
  }
  EXPECT_GT(stored, 0);
  EXPECT_GT(lost, 0);
}

TEST_F(WatchTest, InterruptedRollbackIsRepeated) {
  apply("CREATE TABLE t(v)");
  writer().ask_every(1);
  for (int at = 0; at < 20; at++) {
    ASSERT_TRUE(writer().execute("BEGIN; INSERT INTO t VALUES(1)").ok());
    int question = 0;
    writer().watch([&] { return question++ == at; });
    ASSERT_TRUE(writer().roll_back().ok());
    writer().end_watch();
    ASSERT_TRUE(writer().is_autocommit());
  }
  EXPECT_EQ(run(replica_.reader(), "SELECT count(*) FROM t"), "0");
}

TEST_F(WatchTest, StatementsOnWholeTablesHaveLongSteps) {
  apply(
      "CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE, at DEFAULT CURRENT_TIMESTAMP);"
      "CREATE TABLE log(v); CREATE TABLE plain(v);"
      "CREATE TRIGGER noted AFTER UPDATE ON t BEGIN INSERT INTO log VALUES(new.v); END;"
      "CREATE TRIGGER cleared AFTER INSERT ON plain BEGIN DELETE FROM log; END;"
      "CREATE VIRTUAL TABLE words USING fts5(w)");
  const auto has_short_steps = [this](std::string_view sql) {
    Error error;
    const Statement statement = writer().prepare(sql, false, error);
    EXPECT_TRUE(error.ok()) << error.text;
    return statement.has_short_steps();
  };
  for (const char* sql :
       {"INSERT INTO t(v) VALUES(?)", "INSERT INTO t(v) VALUES(lower(?)) ON CONFLICT DO NOTHING",
        "UPDATE t SET v = ? WHERE id = ?", "DELETE FROM t WHERE id = 1", "SELECT 1"}) {
    EXPECT_TRUE(has_short_steps(sql)) << sql;
  }
  for (const char* sql :
       {"DELETE FROM t", "DELETE FROM log", "INSERT INTO plain VALUES(1)",
        "INSERT INTO log SELECT count(*) FROM t", "INSERT INTO log SELECT v FROM t ORDER BY at",
        "INSERT INTO log VALUES(randomblob(100000000))", "INSERT INTO words VALUES('a')",
        "CREATE INDEX i ON log(v)", "SELECT group_concat(v) FROM t"}) {
    EXPECT_FALSE(has_short_steps(sql)) << sql;
  }
  Error error;
  std::string_view sql = "INSERT INTO t(v) VALUES(1)";
  const Statement before = writer().prepare(sql, false, error);
  apply("CREATE INDEX later ON t(at)");
  EXPECT_FALSE(before.has_short_steps());  // it would be prepared again
}

// Only the alarm knows whether an interrupt is on its way, which would hit the next statement.
TEST_F(WatchTest, EndOfWatchWaitsForTheAlarm) {
  class CountingAlarm final : public Alarm {
   public:
    void add(Bell&) override {}
    void remove(Bell&) override {}
    void wake() override {}
    void end_limit(Bell& bell) override {
      EXPECT_NE(bell.at, kNever);
      ended++;
    }
    void allow(Bell&) override {}
    int ended = 0;
  };
  CountingAlarm alarm;
  const auto reader = Connection::open_reader(replica_.path(), false, nullptr, {}, alarm);
  ASSERT_TRUE(reader.ok());
  (*reader)->watch([] { return false; }, std::chrono::seconds(1));
  (*reader)->end_watch();
  EXPECT_EQ(alarm.ended, 1);
}

}  // namespace
}  // namespace rqlite::sqlite
