// A writing connection computes the same from the same entries, wherever and whenever it runs.
#include <gtest/gtest.h>

#include <string>

#include "sqlite/connection_fixture.h"

namespace rqlite::sqlite {
namespace {

class DeterminismTest : public ConnectionTest {};

// Time and randomness.

TEST_F(DeterminismTest, TheClockShowsTheTimeOfTheEntry) {
  EXPECT_EQ(apply("SELECT CURRENT_TIMESTAMP, CURRENT_DATE, CURRENT_TIME"),
            "2021-10-22 19:39:32|2021-10-22|19:39:32");
  EXPECT_EQ(apply("SELECT datetime('now', '+1 day'), strftime('%f', 'now')"),
            "2021-10-23 19:39:32|32.016");
  EXPECT_EQ(replica_.apply("SELECT datetime('now')", 0), "1970-01-01 00:00:00");
  EXPECT_EQ(replica_.apply("SELECT datetime('now')", -1000), "1969-12-31 23:59:59");
}

TEST_F(DeterminismTest, LocalTimeIsUtcWhereverTheNodeLives) {
  setenv("TZ", "Asia/Kolkata", 1);
  tzset();
  EXPECT_EQ(apply("SELECT datetime('now', 'localtime'), datetime('now', 'utc')"),
            "2021-10-22 19:39:32|2021-10-22 19:39:32");
  unsetenv("TZ");
  tzset();
}

// Statements whose results depend on time and randomness in every known way.
const char* const kHistory[] = {
    "CREATE TABLE t(id INTEGER PRIMARY KEY, at TEXT DEFAULT CURRENT_TIMESTAMP,"
    " r INTEGER DEFAULT (random()), b BLOB DEFAULT (randomblob(9)))",
    "CREATE TABLE log(at TEXT, r INTEGER, id INTEGER)",
    "CREATE TRIGGER tr AFTER INSERT ON t BEGIN"
    " INSERT INTO log VALUES(datetime('now'), abs(random() % 1000), new.id); END",
    "INSERT INTO t DEFAULT VALUES",
    "INSERT INTO t(id) VALUES(10),(11),(12),(13),(14),(15)",
    "UPDATE t SET r = random() WHERE id IN (SELECT id FROM t ORDER BY random() LIMIT 3)",
    "DELETE FROM t WHERE id = (SELECT id FROM t ORDER BY randomblob(4) LIMIT 1)",
    "INSERT INTO log SELECT strftime('%J', 'now'), random(), id FROM t",
};

std::string content(Replica& replica) {
  return replica.apply("SELECT id, at, r, hex(b) FROM t ORDER BY id") + ";" +
         replica.apply("SELECT at, r, id FROM log ORDER BY rowid");
}

std::string content_after_history(std::int64_t time, std::uint64_t seed) {
  Replica replica;
  for (const char* sql : kHistory) EXPECT_EQ(replica.apply(sql, time++, seed++), "") << sql;
  return content(replica);
}

TEST_F(DeterminismTest, EqualTimesAndSeedsGiveEqualContent) {
  EXPECT_EQ(content_after_history(kMoment, 1), content_after_history(kMoment, 1));
}

TEST_F(DeterminismTest, OtherTimesOrSeedsGiveOtherContent) {
  EXPECT_NE(content_after_history(kMoment, 1), content_after_history(kMoment + 86400000, 1));
  EXPECT_NE(content_after_history(kMoment, 1), content_after_history(kMoment, 2));
}

TEST_F(DeterminismTest, RandomGivesAnotherValueEachTime) {
  EXPECT_EQ(apply("SELECT random() = random(), randomblob(8) = randomblob(8)"), "0|0");
  EXPECT_EQ(apply("WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c LIMIT 1000) "
                  "SELECT count(DISTINCT random()) FROM c"),
            "1000");
}

TEST_F(DeterminismTest, RandomblobHasTheSizeThatSqliteGivesIt) {
  EXPECT_EQ(apply("SELECT length(randomblob(20)), length(randomblob(3)), length(randomblob(0)), "
                  "length(randomblob(-5)), length(randomblob(NULL)), typeof(randomblob(1))"),
            "20|3|1|1|1|blob");
  EXPECT_EQ(apply("SELECT randomblob(9223372036854775807)"), "error: string or blob too big");
  EXPECT_EQ(replica_.fault(), Fault::kStatement);
}

TEST_F(DeterminismTest, TheSequenceGoesOnWhereItWasLeft) {
  writer().seed(3);
  run(writer(), "SELECT random()");
  const EntryRandom middle = writer().random();
  const std::string next = run(writer(), "SELECT random()");
  writer().set_random(middle);
  EXPECT_EQ(run(writer(), "SELECT random()"), next);
}

TEST_F(DeterminismTest, RowidsBehindTheLargestAreThoseOfTheSeed) {
  apply("CREATE TABLE t(id INTEGER PRIMARY KEY, n)");
  apply("INSERT INTO t VALUES(9223372036854775807, 0)");
  const char* insert = "INSERT INTO t(n) VALUES(1), (2), (3) RETURNING id";
  writer().seed(3);
  const EntryRandom start = writer().random();
  run(writer(), "BEGIN");
  const std::string first = run(writer(), insert);
  const std::string second = run(writer(), insert);
  EXPECT_NE(first, second);
  run(writer(), "ROLLBACK");
  // Random numbers that SQLite uses for itself in between, such as for file names, change nothing.
  run(writer(), "BEGIN");
  writer().set_random(start);
  EXPECT_EQ(run(writer(), insert), first);
  run(writer(), "SELECT x FROM (SELECT 1 AS x UNION SELECT 2) ORDER BY x DESC");
  EXPECT_EQ(run(writer(), insert), second);
  run(writer(), "COMMIT");
  EXPECT_EQ(apply("SELECT count(*) FROM t"), "7");
  writer().seed(4);
  const std::string other = run(writer(), insert);
  EXPECT_NE(other, first);
  EXPECT_NE(other, second);
}

TEST_F(DeterminismTest, CountersThatAreRestoredMoveNoRowid) {
  apply("CREATE TABLE t(id INTEGER PRIMARY KEY)");
  apply("INSERT INTO t VALUES(9223372036854775807)");
  writer().seed(3);
  const EntryRandom start = writer().random();
  const std::string first = run(writer(), "INSERT INTO t DEFAULT VALUES RETURNING id");
  run(writer(), "DELETE FROM t WHERE id < 9223372036854775807");
  writer().set_random(start);
  writer().restore_counters({1, 5, 9});
  EXPECT_EQ(run(writer(), "INSERT INTO t DEFAULT VALUES RETURNING id"), first);
}

// Counters.

TEST_F(DeterminismTest, AnotherConnectionMayTakeOverTheCounters) {
  apply("CREATE TABLE t(x INTEGER PRIMARY KEY)");
  apply("INSERT INTO t VALUES(5),(6),(7)");
  apply("UPDATE t SET x = x + 100 WHERE x < 7");
  const ChangeCounters before = writer().counters();
  EXPECT_EQ(before, (ChangeCounters{7, 2, 5}));
  const std::string seen = apply("SELECT last_insert_rowid(), changes(), total_changes()");
  EXPECT_EQ(seen, "7|2|5");

  replica_.reopen();
  EXPECT_EQ(writer().counters(), ChangeCounters());
  writer().restore_counters(before);
  EXPECT_EQ(writer().counters(), before);
  EXPECT_EQ(apply("SELECT last_insert_rowid(), changes(), total_changes()"), seen);
  apply("INSERT INTO t VALUES(1)");
  EXPECT_EQ(writer().counters(), (ChangeCounters{1, 1, 6}));
}

TEST_F(DeterminismTest, RestoringCountersLeavesNoTrace) {
  apply("CREATE TABLE t(x)");
  for (const std::int64_t changes : {3, 1, 0, 1000}) {
    const ChangeCounters wanted{-4, changes, 5000};
    writer().restore_counters(wanted);
    EXPECT_EQ(writer().counters(), wanted);
  }
  EXPECT_TRUE(writer().is_autocommit());
  EXPECT_FALSE(writer().session_changed());
  EXPECT_EQ(apply("SELECT count(*) FROM sqlite_temp_master"), "0");
  EXPECT_EQ(apply("SELECT count(*) FROM t"), "0");
}

}  // namespace
}  // namespace rqlite::sqlite
