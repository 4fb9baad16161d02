// What the requests of a limited user may do.
#include "storage/execution/user_scope.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "fakes/captured_log.h"
#include "fakes/machine_fixture.h"
#include "storage/command/level.h"

namespace rqlite::execution {
namespace {

using enum sqlite::Right;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::StartsWith;

std::string lacks(const char* right, const char* table) {
  return fmt::format(R"(not authorized: the user lacks the right "{}" on "{}")", right, table);
}

std::string cannot(const std::string& what) {
  return "not authorized: a limited user cannot " + what;
}

std::string more_rows_than(int rows) {
  return fmt::format(
      "too many rows: the user may change at most {} (max_rows), so nothing is changed", rows);
}

// Its parameter: whether requests share transactions.
class LimitedUserTest : public ::testing::TestWithParam<bool> {
 protected:
  static constexpr sqlite::Budget kBudget{.steps = 1 << 30};

  void SetUp() override {
    ASSERT_TRUE(machine_.open().ok());
    administer({"CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "INSERT INTO t VALUES(1, 1), (2, 2)",
                "CREATE TABLE secrets(id INTEGER PRIMARY KEY, v)",
                "INSERT INTO secrets VALUES(1, 'public'), (2, 'hidden')"});
    grant({{"t", {kRead, kInsert, kUpdate, kDelete}}});
  }

  void grant(const sqlite::UserLimits::Grants& grants,
             std::optional<std::uint64_t> max_rows = std::nullopt) {
    user_ = {"agent", sqlite::UserLimits::encode(grants, max_rows)};
  }
  const command::RequestResult& apply(replica::TestRequest request) {
    request.budget = kBudget;
    request.level = level_;
    EXPECT_EQ(machine_.apply({request}).text(), "");
    return machine_.results[0][0];
  }
  void administer(const std::vector<std::string>& sql) {
    const command::RequestResult& result = apply({.sql = sql, .unified = true});
    ASSERT_TRUE(result.ok()) << replica::text_of(result);
  }
  // The first error of the user's request.
  std::string error_of(replica::TestRequest request) {
    request.user = user_;
    const command::RequestResult& result = apply(std::move(request));
    for (const command::StatementResult& each : result.statements) {
      if (!each.error.empty()) return each.error;
    }
    return result.error;
  }
  std::string error_of(const char* sql) { return error_of({.sql = {sql}, .unified = true}); }
  // The packed values of the user's query.
  std::string rows_of(const char* sql) {
    EXPECT_EQ(error_of(sql), "");
    const auto& rows = machine_.results[0][0].statements.at(0).rows;
    return rows ? rows->values : "";
  }

  CapturedLog log_;
  SimFileSystem files_;
  replica::MachineOnDisk machine_{
      files_, {.foreign_keys = true, .group_max = GetParam() ? GroupApply::kGroupMax : 0}};
  command::User user_;
  std::uint32_t level_ = command::kLevelMax;
};

INSTANTIATE_TEST_SUITE_P(Grouped, LimitedUserTest, ::testing::Bool());

TEST_P(LimitedUserTest, EachKindOfStatementNeedsItsRight) {
  grant({});
  EXPECT_EQ(error_of("SELECT * FROM t"), lacks("read", "t"));
  EXPECT_EQ(error_of("INSERT INTO t VALUES(3, 3)"), lacks("insert", "t"));
  EXPECT_EQ(error_of("UPDATE t SET v = 0"), lacks("update", "t"));
  EXPECT_EQ(error_of("DELETE FROM t"), lacks("delete", "t"));
  EXPECT_EQ(machine_.results[0][0].statements[0].codes, sqlite::kNotAuthorizedError);
  grant({{"T", {kInsert, kUpdate, kDelete}}});
  for (const char* sql : {"INSERT INTO t VALUES(3, 3)", "UPDATE t SET v = 0", "DELETE FROM t"}) {
    EXPECT_EQ(error_of(sql), "") << sql;
  }
}

TEST_P(LimitedUserTest, EveryWayToNameATableNeedsTheRightToRead) {
  for (const char* sql :
       {"SELECT count(*) FROM secrets", "SELECT 1 FROM main.SECRETS",
        "EXPLAIN SELECT * FROM secrets", "SELECT 1 FROM t JOIN secrets USING(id, v)",
        "SELECT (1, 'x') IN secrets", "INSERT INTO t SELECT * FROM secrets",
        "SELECT * FROM t ORDER BY (SELECT v FROM secrets)",
        "SELECT id FROM t UNION SELECT id FROM t ORDER BY (SELECT v FROM secrets)",
        "UPDATE t SET v = s.v FROM secrets AS s", "DELETE FROM t RETURNING (SELECT v FROM secrets)",
        "WITH t AS (SELECT * FROM secrets) SELECT * FROM t",
        "DELETE FROM t WHERE EXISTS(SELECT 1 FROM secrets) LIMIT 1",
        "INSERT INTO t VALUES(1, 1) ON CONFLICT DO UPDATE SET v = (SELECT v FROM secrets)",
        "INSERT INTO t VALUES(7, 7); SELECT * FROM secrets"}) {
    EXPECT_EQ(error_of(sql), lacks("read", "secrets")) << sql;
  }
}

TEST_P(LimitedUserTest, AWriteThatNamesAColumnOfItsTableNeedsTheRightToRead) {
  grant({{"t", {kInsert, kUpdate, kDelete}}});
  for (const char* sql :
       {"UPDATE t SET v = v + 1", "DELETE FROM t WHERE v > 1", "DELETE FROM t WHERE rowid = 1",
        "DELETE FROM t RETURNING *", "UPDATE t SET v = 0 RETURNING (SELECT t.id)",
        "UPDATE t SET v = (WITH c AS (SELECT t.v) SELECT * FROM c)",
        "INSERT INTO t VALUES(1, 1) ON CONFLICT DO UPDATE SET v = 0 WHERE v = 1"}) {
    EXPECT_EQ(error_of(sql), lacks("read", "t")) << sql;
  }
  EXPECT_EQ(error_of("INSERT INTO t VALUES(1, 5) ON CONFLICT DO UPDATE SET v = excluded.v"), "");
}

TEST_P(LimitedUserTest, ReplacingNeedsTheRightToDeleteAndAnUpsertThatToUpdate) {
  administer({"CREATE TABLE r(a UNIQUE ON CONFLICT REPLACE)",
              "CREATE TABLE k(a INTEGER PRIMARY KEY ON CONFLICT REPLACE)"});
  grant({{"*", {kRead, kInsert}}});
  EXPECT_THAT(error_of("REPLACE INTO t VALUES(1, 0)"), StartsWith(lacks("delete", "t")));
  EXPECT_THAT(error_of("INSERT INTO r VALUES(1)"), StartsWith(lacks("delete", "r")));
  EXPECT_THAT(error_of("INSERT INTO k VALUES(1)"), StartsWith(lacks("delete", "k")));
  EXPECT_EQ(error_of("INSERT OR ABORT INTO r VALUES(1)"), "");
  EXPECT_EQ(error_of("INSERT INTO t VALUES(1, 0) ON CONFLICT DO UPDATE SET v = 0"),
            lacks("update", "t"));
  grant({{"t", {kUpdate}}});
  EXPECT_THAT(error_of("UPDATE OR REPLACE t SET id = 1"), StartsWith(lacks("delete", "t")));
}

TEST_P(LimitedUserTest, AViewCanBeGrantedWithoutItsTables) {
  administer(
      {"CREATE VIEW inner_view AS SELECT * FROM secrets",
       "CREATE VIEW shown AS WITH c AS (SELECT * FROM inner_view) SELECT v FROM c WHERE id = 1"});
  grant({{"shown", {kRead}}, {"t", {kInsert}}});
  EXPECT_THAT(rows_of("SELECT * FROM shown"), HasSubstr("public"));
  EXPECT_EQ(error_of("SELECT count(*) FROM shown"), "");
  EXPECT_EQ(error_of("INSERT INTO t(v) SELECT v FROM shown"), "");
  EXPECT_EQ(error_of("SELECT * FROM inner_view"), lacks("read", "inner_view"));
  EXPECT_EQ(error_of("WITH shown AS (SELECT * FROM secrets) SELECT * FROM shown"),
            lacks("read", "secrets"));
}

TEST_P(LimitedUserTest, NoConditionSeesTheRowsThatAViewHides) {
  administer({"CREATE INDEX by_value ON secrets(v)",
              "CREATE VIEW shown AS SELECT * FROM secrets WHERE (SELECT secrets.id = 1)"});
  constexpr const char* kLeak = "SELECT * FROM shown WHERE v = 'hidden' AND json_extract('{}', v)";
  ASSERT_THAT(apply({.sql = {kLeak}, .unified = true}).statements[0].error, HasSubstr("hidden"));
  grant({{"shown", {kRead}}});
  EXPECT_EQ(error_of(kLeak), "");
  EXPECT_THAT(rows_of("EXPLAIN QUERY PLAN SELECT * FROM shown WHERE v = 'public'"),
              HasSubstr("by_value"));
}

TEST_P(LimitedUserTest, NothingThatMayFailReachesAHiddenRowFromAnyPartOfAQuery) {
  administer({"CREATE INDEX by_value ON secrets(v)", "ALTER TABLE secrets ADD is_shown",
              "CREATE VIEW shown AS SELECT id, v FROM secrets WHERE is_shown",
              "CREATE VIEW wrapped AS SELECT * FROM shown",
              ("CREATE VIEW computed AS SELECT v, json(v) AS j FROM secrets "
               "WHERE (SELECT secrets.id = 1)")});
  grant({{"shown", {kRead}}, {"wrapped", {kRead}}, {"computed", {kRead}}, {"t", {kRead}}});
  for (const char* sql :
       {"SELECT * FROM wrapped WHERE v = 'hidden' AND json(v)",
        "SELECT v FROM computed WHERE v = 'hidden' AND j",
        "SELECT json(v) AS j FROM shown WHERE v = 'hidden' AND j",
        "SELECT * FROM (SELECT v, json(v) AS j FROM shown WHERE v = 'hidden') WHERE j",
        "SELECT * FROM (SELECT DISTINCT v FROM shown WHERE v > 'h') WHERE abs((v > '') << 63)",
        "SELECT v FROM shown WHERE v > 'h' GROUP BY v HAVING abs((v > '') << 63)",
        "SELECT 1 FROM t LEFT JOIN shown s ON s.v = 'hidden' AND json(s.v)",
        "SELECT 1 FROM shown WHERE v = 'hidden' AND +v IN (SELECT v FROM t LIMIT 'x')"}) {
    EXPECT_FALSE(apply({.sql = {sql}, .unified = true}).ok()) << sql;
    EXPECT_EQ(error_of(sql), "") << sql;
  }
}

TEST_P(LimitedUserTest, OrdinaryQueriesOnViewsUseIndexesFromLevelFive) {
  administer({"CREATE VIEW rows AS SELECT id, v FROM secrets WHERE v <> 'hidden'",
              "CREATE VIEW columns AS SELECT id, upper(v) AS v FROM secrets",
              "CREATE VIEW both AS SELECT id, upper(v) AS v FROM secrets WHERE v <> 'hidden'",
              "CREATE VIEW totals AS SELECT id, sum(v) FROM secrets GROUP BY id"});
  grant({{"rows", {kRead}},
         {"columns", {kRead}},
         {"both", {kRead}},
         {"totals", {kRead}},
         {"t", {kRead, kUpdate}}});
  for (const char* sql :
       {"SELECT lower(r.v) FROM t LEFT JOIN rows r ON r.id = t.v WHERE t.id = 1",
        "SELECT * FROM rows WHERE id IN (SELECT v FROM t)",
        "SELECT max(id) FROM rows WHERE id < 1 + 1", "SELECT * FROM columns WHERE id = abs(-1)",
        "SELECT * FROM both WHERE id = 1 AND v LIKE 'P%'", "SELECT * FROM totals WHERE id = 1",
        "UPDATE t SET v = (SELECT v FROM both WHERE id = t.v)"}) {
    const std::string explained = fmt::format("EXPLAIN QUERY PLAN {}", sql);
    level_ = command::kFourthLevel;
    EXPECT_THAT(rows_of(explained.c_str()), HasSubstr("SCAN secrets")) << sql;
    level_ = command::kFifthLevel;
    EXPECT_THAT(rows_of(explained.c_str()), HasSubstr("SEARCH secrets")) << sql;
  }
}

TEST_P(LimitedUserTest, ConditionsWithDatesUseIndexesFromLevelEight) {
  administer({"CREATE VIEW rows AS SELECT id, v FROM secrets WHERE v <> 'hidden'"});
  grant({{"rows", {kRead}}});
  for (const char* time :
       {"unixepoch() - 3600", "unixepoch('now', '-1 hour') * 1000", "julianday() - 1",
        "CAST(strftime('%s', 'now') AS INTEGER)", "datetime('now')", "CURRENT_TIMESTAMP"}) {
    // With the first ending SQLite merges the view. With the second, it passes a condition in.
    for (const char* ending : {"", " AND v LIKE 'p%'"}) {
      const auto sql =
          fmt::format("EXPLAIN QUERY PLAN SELECT * FROM rows WHERE id > {}{}", time, ending);
      level_ = command::kSeventhLevel;
      EXPECT_THAT(rows_of(sql.c_str()), HasSubstr("SCAN secrets")) << sql;
      level_ = command::kEighthLevel;
      EXPECT_THAT(rows_of(sql.c_str()), HasSubstr("SEARCH secrets")) << sql;
    }
  }
}

TEST_P(LimitedUserTest, AConstantThatFailsDoesNotShowThatAHiddenRowExists) {
  administer({"CREATE INDEX by_value ON secrets(v)", "ALTER TABLE secrets ADD is_shown",
              "CREATE VIEW shown AS SELECT id, v FROM secrets WHERE is_shown"});
  grant({{"shown", {kRead}}});
  for (const char* failing : {"json('')", "unixepoch(json(''))", "1 + abs(-9223372036854775808)"}) {
    const auto sql =
        fmt::format("SELECT * FROM shown WHERE v > 'a' AND (v <> 'hidden' OR {})", failing);
    EXPECT_FALSE(apply({.sql = {sql}, .unified = true}).ok()) << sql;
    EXPECT_EQ(error_of(sql.c_str()), "") << sql;
  }
}

TEST_P(LimitedUserTest, AViewIsNoBarrierForAUserWhoReadsAllTables) {
  administer({"CREATE VIEW shown AS SELECT * FROM secrets WHERE lower(v) <> 'hidden'"});
  grant({{"*", {kRead}}});
  EXPECT_THAT(rows_of("EXPLAIN QUERY PLAN SELECT * FROM shown WHERE id = abs(-1)"),
              HasSubstr("SEARCH secrets"));
}

TEST_P(LimitedUserTest, NoConditionMakesAViewComputeAColumnOfAHiddenRow) {
  administer(
      {"CREATE VIEW inner_view AS SELECT id, json_extract('{}', iif(id = 1, '$', v)) AS x "
       "FROM secrets",
       "CREATE VIEW shown AS SELECT * FROM inner_view WHERE (SELECT inner_view.id = 1)"});
  constexpr const char* kLeak = "SELECT * FROM shown WHERE id = 2 AND x = 1";
  ASSERT_THAT(apply({.sql = {kLeak}, .unified = true}).statements[0].error, HasSubstr("hidden"));
  grant({{"shown", {kRead}}});
  EXPECT_EQ(error_of(kLeak), "");
}

TEST_P(LimitedUserTest, NoConditionComputesAGeneratedColumnOfAHiddenRow) {
  administer({"ALTER TABLE secrets ADD x AS (json_extract('{}', iif(id = 1, '$', v)))",
              "CREATE VIEW shown AS SELECT * FROM secrets WHERE (SELECT secrets.id = 1)"});
  constexpr const char* kLeak = "SELECT * FROM shown WHERE id = 2 AND x = 1";
  ASSERT_THAT(apply({.sql = {kLeak}, .unified = true}).statements[0].error, HasSubstr("hidden"));
  grant({{"shown", {kRead}}});
  EXPECT_EQ(error_of(kLeak), "");
}

TEST_P(LimitedUserTest, NoConditionBecomesAnArgumentOfAVirtualTableInAView) {
  administer({"CREATE VIRTUAL TABLE f USING fts5(a, b)", "INSERT INTO f VALUES('x', 'hidden')",
              "CREATE VIEW hits AS SELECT a, rank FROM f WHERE f MATCH 'x'"});
  grant({{"hits", {kRead}}});
  EXPECT_EQ(error_of("SELECT * FROM hits WHERE rank = 'missing()'"), "");
}

TEST_P(LimitedUserTest, AConflictClauseDoesNotReachIntoTriggers) {
  administer(
      {"CREATE TRIGGER copies AFTER INSERT ON t BEGIN "
       "INSERT INTO secrets VALUES(new.v, 'new'); END",
       "CREATE TRIGGER moves AFTER UPDATE ON t BEGIN "
       "UPDATE secrets SET id = 2 WHERE id = 1; END"});
  const std::string before = machine_.dump();
  for (const char* clause : {"REPLACE", "IGNORE", "FAIL"}) {
    for (const std::string& sql : {fmt::format("INSERT OR {} INTO t VALUES(3, 2)", clause),
                                   fmt::format("UPDATE OR {} t SET v = 0", clause)}) {
      EXPECT_EQ(error_of(sql.c_str()), "UNIQUE constraint failed: secrets.id") << sql;
      EXPECT_EQ(machine_.dump(), before) << sql;
    }
  }
  EXPECT_EQ(error_of("INSERT OR IGNORE INTO t VALUES(1, 9)"), "");
}

TEST_P(LimitedUserTest, TheCountersOfOtherUsersAreHiddenAndKept) {
  administer({"INSERT INTO secrets VALUES(4711, 0)"});
  EXPECT_EQ(error_of({.sql = {"SELECT 1", "INSERT INTO t VALUES(7, 7)"}}), "");
  const std::vector<command::StatementResult>& results = machine_.results[0][0].statements;
  EXPECT_EQ(results[0].last_insert_id, 0);
  EXPECT_EQ(results[0].rows_affected, 0);
  EXPECT_EQ(results[1].last_insert_id, 7);
  EXPECT_EQ(machine_.writer().state().counters.last_insert_rowid, 4711);
}

TEST_P(LimitedUserTest, TriggersAndForeignKeysNeedNoRights) {
  administer({"CREATE TABLE child(parent REFERENCES t ON DELETE CASCADE, s REFERENCES secrets)",
              "CREATE TABLE tree(id INTEGER PRIMARY KEY, up REFERENCES tree)",
              R"(CREATE TRIGGER copies AFTER INSERT ON t BEGIN
                 UPDATE secrets SET v = new.v || v WHERE id = 1; END)",
              "CREATE VIEW door AS SELECT v FROM secrets",
              R"(CREATE TRIGGER enters INSTEAD OF INSERT ON door BEGIN
                 INSERT INTO secrets(v) VALUES(new.v); END)"});
  grant(
      {{"t", {kInsert, kDelete}}, {"child", {kInsert}}, {"tree", {kInsert}}, {"door", {kInsert}}});
  for (const char* sql :
       {"INSERT INTO t VALUES(3, 3)", "INSERT INTO child VALUES(3, 1)", "DELETE FROM t",
        "INSERT INTO tree VALUES(1, 1), (2, 1)", "INSERT INTO door VALUES('new')"}) {
    EXPECT_EQ(error_of(sql), "") << sql;
  }
  EXPECT_THAT(machine_.dump(), HasSubstr("child:\nsecrets:\n1|3public|\n2|hidden|\n3|new|\n"));
}

TEST_P(LimitedUserTest, AVirtualTableNeedsNoRightsOnItsShadowTablesAndTakesNoCommands) {
  administer({"CREATE VIRTUAL TABLE f USING fts5(a)", "CREATE VIRTUAL TABLE older USING fts4(a)"});
  grant({{"f", {kRead, kInsert, kUpdate}}, {"older", {kRead, kInsert}}});
  EXPECT_EQ(error_of("INSERT INTO f VALUES('word') RETURNING 1"), "");
  EXPECT_THAT(rows_of("SELECT highlight(f, 0, '<', '>') FROM f WHERE f MATCH 'word' ORDER BY rank"),
              HasSubstr("<word>"));
  EXPECT_EQ(error_of("SELECT * FROM f_content"), lacks("read", "f_content"));
  EXPECT_EQ(error_of("INSERT INTO f(f) VALUES('delete-all')"),
            cannot(R"(set the hidden column "f" of "f")"));
  EXPECT_EQ(error_of("UPDATE f SET rank = 1"), cannot(R"(set the hidden column "rank" of "f")"));
  EXPECT_EQ(error_of("SELECT optimize(older) FROM older"), cannot("call optimize()"));
}

TEST_P(LimitedUserTest, AllTablesIncludeNeitherTheSchemaNorSettingsNorTheHost) {
  administer({"CREATE TABLE counted(id INTEGER PRIMARY KEY AUTOINCREMENT)"});
  grant({{"*", {kRead, kInsert, kUpdate, kDelete}}});
  const std::string before = machine_.dump();
  for (const char* sql : {"CREATE TABLE u(a)",
                          "CREATE TEMP TABLE u(a)",
                          "CREATE INDEX i ON t(v)",
                          "DROP TABLE t",
                          "DROP TABLE IF EXISTS t",
                          "CREATE TABLE IF NOT EXISTS u AS SELECT 1",
                          "CREATE TABLE IF NOT EXISTS temp.t(a)",
                          "CREATE TEMP VIEW IF NOT EXISTS t AS SELECT 1",
                          "CREATE VIEW IF NOT EXISTS u AS SELECT 1",
                          "CREATE TRIGGER IF NOT EXISTS t AFTER INSERT ON t BEGIN SELECT 1; END",
                          "ALTER TABLE t RENAME TO u",
                          "ALTER TABLE t ADD w",
                          "ALTER TABLE t ALTER v TO v TEXT",
                          "CREATE VIRTUAL TABLE u USING fts5(a)",
                          "ANALYZE",
                          "REINDEX",
                          "VACUUM",
                          ";VACUUM",
                          "VACUUM INTO (SELECT 'copy.db')",
                          "PRAGMA user_version=1",
                          "PRAGMA foreign_keys=OFF",
                          "PRAGMA defer_foreign_keys=ON",
                          "PRAGMA optimize",
                          "EXPLAIN PRAGMA recursive_triggers=ON",
                          "PRAGMA foreign_key_check",
                          "PRAGMA integrity_check",
                          "PRAGMA incremental_vacuum",
                          "PRAGMA shrink_memory",
                          "SELECT * FROM pragma_foreign_key_check",
                          "DELETE FROM sqlite_sequence",
                          "SELECT * FROM dbstat",
                          "SELECT * FROM pragma_optimize",
                          "SELECT rtreecheck('t')",
                          "SELECT load_extension('x')"}) {
    EXPECT_THAT(error_of(sql), StartsWith("not authorized: ")) << sql;
  }
  EXPECT_THAT(error_of({.sql = {"SELECT 1"}, .unified = true, .setup = "CREATE TEMP TABLE u(a);"}),
              HasSubstr(cannot("change the schema")));
  EXPECT_EQ(machine_.dump(), before);
  EXPECT_TRUE(machine_.writer().shared_foreign_keys());
}

TEST_P(LimitedUserTest, TheSchemaAndHarmlessFunctionsNeedNoRights) {
  grant({});
  for (const char* sql :
       {"SELECT sql FROM sqlite_schema", "PRAGMA table_info(secrets)", "PRAGMA user_version",
        "PRAGMA read_uncommitted", "PRAGMA journal_mode", "SELECT * FROM pragma_user_version",
        "PRAGMA legacy_alter_table=OFF", "SELECT * FROM pragma_index_list('t')",
        "PRAGMA foreign_keys=ON", "SELECT * FROM json_each('[1]')",
        "SELECT random(), randomblob(1), date(), sqrt(2), 'a' LIKE 'b', json('1'), changes()",
        "WITH n(i) AS (SELECT 1 UNION SELECT i FROM n) SELECT sum(i) OVER () FROM n"}) {
    EXPECT_EQ(error_of(sql), "") << sql;
  }
}

TEST_P(LimitedUserTest, WhatProgramsSendAtTheirStartIsAllowedFromLevelFive) {
  const std::vector<std::string> start{
      "CREATE TABLE IF NOT EXISTS u(a UNIQUE)",
      "CREATE INDEX IF NOT EXISTS i ON t(v)",
      "CREATE VIEW IF NOT EXISTS w AS SELECT 1",
      "CREATE VIRTUAL TABLE IF NOT EXISTS f USING fts5(a)",
      "CREATE TRIGGER IF NOT EXISTS r AFTER INSERT ON t BEGIN SELECT 1; END",
      "CREATE TABLE IF NOT EXISTS t AS SELECT * FROM secrets",
      "DROP TABLE IF EXISTS missing",
      "PRAGMA busy_timeout=5000",
      "PRAGMA cache_size=2000"};
  administer(start);
  const std::string before = machine_.dump();
  for (const std::string& sql : start) {
    level_ = command::kFourthLevel;
    EXPECT_THAT(error_of(sql.c_str()), StartsWith("not authorized")) << sql;
    level_ = command::kFifthLevel;
    EXPECT_EQ(error_of(sql.c_str()), "") << sql;
  }
  EXPECT_NE(error_of("INSERT INTO sqlite_master VALUES('view', 'x', 'x', 0, '')"), "");
  EXPECT_EQ(machine_.dump(), before);
}

TEST_P(LimitedUserTest, ACachedDefinitionIsDeniedOnceItWouldChangeTheSchema) {
  const auto definitions = {"CREATE TABLE IF NOT EXISTS t(a)", "DROP TABLE IF EXISTS u"};
  for (const char* sql : definitions) EXPECT_EQ(error_of(sql), "");
  administer({"ALTER TABLE t RENAME TO u"});
  for (const char* sql : definitions) EXPECT_EQ(error_of(sql), cannot("change the schema"));
}

TEST_P(LimitedUserTest, ForeignKeysThatTheUserSwitchesOnChangeOnlyWhatTheUserMay) {
  constexpr const char* kOn = "PRAGMA foreign_keys=ON";
  administer({"PRAGMA foreign_keys=OFF",
              "CREATE TABLE child(parent REFERENCES t ON DELETE CASCADE ON UPDATE SET NULL)",
              "INSERT INTO child VALUES(1)"});
  level_ = command::kFourthLevel;
  EXPECT_EQ(error_of(kOn), cannot("set PRAGMA foreign_keys"));
  level_ = command::kFifthLevel;
  EXPECT_EQ(error_of({.sql = {kOn, "PRAGMA foreign_keys=OFF"}}), "");
  EXPECT_EQ(error_of({.sql = {kOn, "DELETE FROM t"}}), lacks("delete", "child"));
  EXPECT_EQ(error_of({.sql = {kOn, "UPDATE t SET id = id + 5"}}), lacks("update", "child"));
  grant({{"*", {kDelete}}});
  EXPECT_EQ(error_of({.sql = {kOn, "DELETE FROM t"}}), "");
  EXPECT_THAT(machine_.dump(), HasSubstr("child:\nsecrets:"));
  EXPECT_FALSE(machine_.writer().shared_foreign_keys());
}

TEST_P(LimitedUserTest, AKeyBelongsToItsUserFromLevelFiveAndOlderKeysStillHold) {
  using enum command::RequestResult::Key;
  const auto send = [this](const char* name, const char* key) {
    return apply({.sql = {"INSERT INTO t(v) VALUES(0)"}, .key = key, .user = {name}}).key;
  };
  level_ = command::kFourthLevel;
  EXPECT_EQ(send("ann", "old"), kFirst);
  EXPECT_EQ(send("bob", "old"), kReplayed);
  level_ = command::kFifthLevel;
  EXPECT_EQ(send("ann", "old"), kReplayed);
  for (const auto expected : {kFirst, kReplayed}) {
    for (const char* name : {"", "ann", "bob"}) EXPECT_EQ(send(name, "new"), expected) << name;
  }
}

TEST_P(LimitedUserTest, TransactionsNeedNoRights) {
  EXPECT_EQ(error_of({.sql = {"BEGIN", "SAVEPOINT s", "RELEASE s", "COMMIT"}}), "");
}

TEST_P(LimitedUserTest, StatementsThatAreCachedForOthersAreCheckedAgain) {
  constexpr const char* kQuery = "SELECT * FROM secrets";
  administer({kQuery});
  EXPECT_EQ(error_of(kQuery), lacks("read", "secrets"));
  grant({{"secrets", {kRead}}});
  EXPECT_EQ(error_of(kQuery), "");
  grant({});
  EXPECT_EQ(error_of(kQuery), lacks("read", "secrets"));
  administer({kQuery});
}

TEST_P(LimitedUserTest, TheKeyOfAnotherUserGivesNoResults) {
  const replica::TestRequest request{
      .sql = {"DELETE FROM secrets RETURNING v"}, .key = "k", .unified = true};
  ASSERT_TRUE(apply(request).ok());
  EXPECT_NE(error_of(request), "");
  EXPECT_THAT(replica::text_of(machine_.results[0]), Not(HasSubstr("hidden")));
}

TEST_P(LimitedUserTest, ARequestMayChangeExactlyItsMostRows) {
  grant({{"t", {kInsert, kDelete}}}, 2);
  EXPECT_EQ(error_of("DELETE FROM t"), "");
  EXPECT_EQ(error_of({.sql = {"INSERT INTO t VALUES(1, 1)", "INSERT INTO t VALUES(2, 2)"}}), "");
  grant({{"t", {kInsert}}}, 0);
  EXPECT_EQ(error_of("INSERT INTO t VALUES(3, 3)"), more_rows_than(0));
}

TEST_P(LimitedUserTest, EveryKindOfChangeCountsAndAnExcessUndoesTheWholeRequest) {
  administer({"CREATE TABLE keyed(a PRIMARY KEY) WITHOUT ROWID",
              "INSERT INTO keyed VALUES(1), (2), (3)", "CREATE TABLE plain(a)",
              "INSERT INTO plain VALUES(1), (2), (3)", "CREATE TABLE copy(a)",
              "CREATE TABLE child(parent REFERENCES t ON DELETE CASCADE)",
              "INSERT INTO child VALUES(1), (1)", "CREATE TABLE fires(a)",
              "CREATE TRIGGER r AFTER INSERT ON fires BEGIN DELETE FROM plain; END",
              "CREATE VIRTUAL TABLE f USING fts5(a)", "BEGIN", "DELETE FROM plain", "ROLLBACK"});
  grant({{"*", {kRead, kInsert, kUpdate, kDelete}}}, 2);
  const std::string before = machine_.dump();
  const std::string one = "INSERT INTO copy VALUES(1)";
  for (const std::vector<std::string>& sql :
       std::vector<std::vector<std::string>>{{"DELETE FROM plain"},
                                             {"DELETE FROM keyed"},
                                             {"UPDATE keyed SET a = a + 10"},
                                             {"DELETE FROM t WHERE id = 1"},
                                             {"INSERT INTO fires VALUES(1)"},
                                             {"INSERT INTO copy SELECT * FROM plain"},
                                             {"REPLACE INTO keyed VALUES(1), (2)"},
                                             {"INSERT INTO f VALUES('a'), ('b'), ('c')"},
                                             {"DELETE FROM plain RETURNING a"},
                                             {one, one, one},
                                             {one + ";" + one + ";" + one},
                                             {"INSERT INTO copy WITH n(i) AS (SELECT 1 UNION ALL "
                                              "SELECT i FROM n) SELECT i FROM n"}}) {
    for (const bool transaction : {false, true}) {
      EXPECT_EQ(error_of({.sql = sql, .transaction = transaction}), more_rows_than(2)) << sql[0];
      EXPECT_THAT(machine_.results[0][0].statements, IsEmpty());
      EXPECT_EQ(machine_.dump(), before) << sql[0];
    }
  }
  EXPECT_EQ(error_of({.sql = {"BEGIN", one, one, "COMMIT", one}}), more_rows_than(2));
  EXPECT_EQ(machine_.dump(), before);
  EXPECT_EQ(error_of("INSERT INTO f VALUES('a'), ('b')"), "");
}

TEST_P(LimitedUserTest, OtherRequestsOfTheEntryAreStoredWithoutTheLimits) {
  grant({{"t", {kDelete}}}, 1);
  const replica::TestRequest other{.sql = {"INSERT INTO secrets(v) VALUES(1), (2)"},
                                   .budget = kBudget};
  ASSERT_TRUE(machine_.apply({other, {.sql = {"DELETE FROM t"}, .user = user_}, other}).ok());
  EXPECT_TRUE(machine_.results[0][0].ok());
  EXPECT_EQ(machine_.results[0][1].error, more_rows_than(1));
  EXPECT_TRUE(machine_.results[0][2].ok());
  EXPECT_THAT(machine_.dump(), HasSubstr("6|2|\nt:\n1|1|\n2|2|\n"));
}

TEST_P(LimitedUserTest, TheLogNamesWhoHasChangedTheSchema) {
  (void)log_.lines();
  (void)apply({.sql = {"DROP /* " + std::string(300, 'x') + " */ TABLE\n\t\"t\"; ANALYZE",
                       "DROP TABLE missing", "CREATE TABLE u(a)"},
               .user = {"bob"}});
  EXPECT_THAT(log_.lines(),
              ElementsAre(R"(user "bob" changed the schema at index 3: DROP TABLE "t";)",
                          R"(user "bob" changed the schema at index 3: CREATE TABLE u(a))"));
  (void)apply({.sql = {"DROP TABLE u", "DROP TABLE missing"}, .transaction = true});
  (void)apply({.sql = {"CREATE TEMP TABLE v(a)"}});
  EXPECT_THAT(log_.lines(), IsEmpty());
  (void)apply(
      {.sql = {"BEGIN", "DROP TABLE u", "DROP TABLE secrets", "ROLLBACK", "CREATE TEMP TABLE v(a)",
               "CREATE TABLE w(a)", "BEGIN", "DROP TABLE w", "ROLLBACK"}});
  EXPECT_THAT(log_.lines(),
              ElementsAre("an unnamed client changed the schema at index 6: CREATE TABLE w(a)"));
}

}  // namespace
}  // namespace rqlite::execution
