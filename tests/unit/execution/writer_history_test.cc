// What an entry does must not depend on what its connection has done before.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "fakes/captured_log.h"
#include "fakes/machine_fixture.h"
#include "fakes/random_statements.h"
#include "fakes/seeds.h"
#include "storage/execution/writer.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::execution {
namespace {

using replica::MachineOnDisk;
using replica::TestEntry;

class IgnoredChanges final : public replica::ChangeSink {
 public:
  Status add(const std::vector<replica::EntryChanges>&, raft::Index) override { return {}; }
  Status sync() override { return {}; }
  Status skip(raft::Index) override { return {}; }
};

// One member keeps its connection and groups requests. The other has a new one for every entry, and
// captures changes.
class TwoMembers {
 public:
  explicit TwoMembers(bool foreign_keys = false)
      : old_(old_files_, {.foreign_keys = foreign_keys}),
        new_(new_files_, {.foreign_keys = foreign_keys,
                          .group_max = 0,
                          .reconnects = true,
                          .changes = &changes_}) {
    EXPECT_TRUE(old_.open().ok());
    EXPECT_TRUE(new_.open().ok());
  }

  void apply(const TestEntry& entry) {
    SCOPED_TRACE(replica::sql_of(entry));
    ASSERT_EQ(old_.apply(entry).text(), "");
    ASSERT_EQ(new_.apply(entry).text(), "");
    ASSERT_EQ(replica::text_of(old_.results[0]), replica::text_of(new_.results[0]));
    ASSERT_EQ(old_.writer().state(), new_.writer().state());
    // Those of the last request. Below a budget, no result would show a difference.
    const sqlite::Meter& meter = new_.writer().connection().meter();
    if (new_.results[0].size() != 1 || !new_.results[0][0].ok() || meter.budget().steps == 0)
      return;
    if (new_.results[0][0].key != command::RequestResult::Key::kFirst || entry[0].origin) return;
    const sqlite::Meter::State one = old_.writer().connection().meter().state();
    ASSERT_EQ(old_.writer().connection().meter().steps_used(), meter.steps_used());
    ASSERT_EQ(one.current.counters.disk_bytes, meter.state().current.counters.disk_bytes);
    ASSERT_EQ(one.current.counters.rewritten_bytes, meter.state().current.counters.rewritten_bytes);
    const RqlitePageCopies copies = meter.state().current.counters.copies;
    ASSERT_EQ(one.current.counters.copies.bytes_max, copies.bytes_max);
    ASSERT_EQ(one.current.counters.copies.bytes, copies.bytes);
  }
  // Each list of statements is a unified request in a transaction.
  void apply_each(const std::vector<std::vector<std::string>>& requests) {
    for (const std::vector<std::string>& sql : requests) {
      apply({{.sql = sql, .transaction = true, .unified = true, .budget = {.steps = 1 << 30}}});
    }
    compare();
  }
  void compare() { EXPECT_EQ(old_.dump() + old_.kept(), new_.dump() + new_.kept()); }

 private:
  IgnoredChanges changes_;
  SimFileSystem old_files_;
  SimFileSystem new_files_;
  MachineOnDisk old_;
  MachineOnDisk new_;
};

TEST(WriterHistoryTest, CapturingAZeroblobCostsNoSteps) {
  const CapturedLog log;
  TwoMembers().apply_each(
      {{"CREATE TABLE t(a, b)", "CREATE TABLE w(a PRIMARY KEY, b) WITHOUT ROWID"},
       {"INSERT INTO t VALUES(1, zeroblob(9000))"},
       {"INSERT INTO w VALUES(1, zeroblob(9000))"},
       {"UPDATE t SET b = zeroblob(8000)", "UPDATE w SET b = zeroblob(8000)"},
       {"ALTER TABLE t ADD c DEFAULT 1", "DELETE FROM t", "DELETE FROM w"}});
}

TEST(WriterHistoryTest, OnlyRunningStatementsDrawRandomNumbers) {
  const CapturedLog log;
  TwoMembers().apply_each({{"CREATE TABLE t(id)", "INSERT INTO t VALUES(fts5_locale('de', 'a'))"},
                           {"CREATE TABLE c AS SELECT id, id, id, id, id, id, id, id FROM t"},
                           {"CREATE VIEW v AS SELECT * FROM t, t, t, t, t, t, t"},
                           {"INSERT INTO t SELECT name FROM pragma_table_info('v')"},
                           {"INSERT INTO t SELECT name FROM pragma_table_info('c')"}});
}

TEST(WriterHistoryTest, NoStatementPassesItsErrorOffAsTheNodes) {
  const CapturedLog log;
  SimFileSystem files;
  MachineOnDisk member(files, {.foreign_keys = true});
  ASSERT_TRUE(member.open().ok());
  const auto error_of = [&member](const std::string& sql) {
    EXPECT_EQ(
        member.apply({{.sql = {"BEGIN", sql, "COMMIT"}, .budget = {.steps = 1 << 30}}}).text(), "")
        << sql;
    const std::vector<command::StatementResult>& results = member.results.at(0).at(0).statements;
    return results.at(1).error + results.at(2).error;
  };
  ASSERT_EQ(error_of("CREATE TABLE t(a); CREATE VIRTUAL TABLE f USING fts4(a);"
                     "INSERT INTO f VALUES('a'); INSERT INTO f VALUES('b')"),
            "");
  ASSERT_EQ(error_of("CREATE VIRTUAL TABLE five USING fts5(a);"
                     "CREATE TABLE child(a REFERENCES five_data(missing));"
                     "CREATE TABLE w(k PRIMARY KEY, a, b) WITHOUT ROWID;"
                     "CREATE UNIQUE INDEX stale ON w(a) WHERE b LIKE 'a';"
                     "INSERT INTO w VALUES(1, 1, 'A'); PRAGMA case_sensitive_like=1; DELETE FROM w "
                     "WHERE k = 1"),
            "");
  const std::string before = member.dump();
  for (const char* sql :
       {"CREATE TABLE IF NOT EXISTS if(a)", "CREATE TABLE main.if(a)",
        "CREATE TEMP TABLE IF NOT EXISTS if(a)", "CREATE VIEW IF NOT EXISTS if AS SELECT 1",
        "CREATE INDEX IF NOT EXISTS if ON t(a)",
        "CREATE TRIGGER IF NOT EXISTS if INSERT ON t BEGIN SELECT 1; END",
        "CREATE VIRTUAL TABLE IF NOT EXISTS if USING fts5(a)",
        "CREATE TABLE r AS SELECT optimize(f) FROM f", "INSERT INTO t SELECT optimize(f) FROM f",
        "INSERT INTO five VALUES('a')",
        "INSERT INTO w VALUES(2, 1, 'a') ON CONFLICT DO UPDATE SET b = 3"}) {
    EXPECT_NE(error_of(sql), "") << sql;
    EXPECT_EQ(member.dump(), before) << sql;
  }
  // Each ALTER TABLE reads the schema again.
  EXPECT_EQ(error_of("PRAGMA case_sensitive_like=1; ALTER TABLE t ADD b"), "");
  EXPECT_EQ(error_of("CREATE TABLE checked(a CHECK(rtreedepth(a)))"), "");
  EXPECT_EQ(error_of("PRAGMA trusted_schema=0; ALTER TABLE t ADD c"), "");
  EXPECT_NE(error_of("PRAGMA trusted_schema=0; INSERT INTO checked VALUES(x'0001')"), "");
}

TEST(WriterHistoryTest, WhatWasDerivedEndsWithWhatItDependsOn) {
  const CapturedLog log;
  const std::string columns_of_v = "INSERT INTO w SELECT ncol FROM pragma_table_list('v')";
  const std::string plan = "EXPLAIN QUERY PLAN SELECT * FROM r, w";
  // The schema, a statement that derives something, and a request that outdates it.
  const std::vector<std::vector<std::vector<std::string>>> cases = {
      {{"CREATE TABLE t(a)", "CREATE VIRTUAL TABLE f USING fts4(content=t)"},
       {"SELECT * FROM f"},
       {"DROP TABLE t", "CREATE TABLE t(a, b)", "INSERT INTO f(docid, a, b) VALUES(1, 2, 3)"}},
      {{"CREATE VIEW v AS SELECT * FROM json_each"},
       {columns_of_v},
       {"CREATE TABLE json_each(a)", columns_of_v}},
      {{"CREATE VIEW v AS SELECT rtreedepth(NULL)"},
       {columns_of_v},
       {"PRAGMA trusted_schema=0", columns_of_v}},
      {{"CREATE VIEW v AS SELECT rtreedepth(NULL)"},
       {columns_of_v},
       {"EXPLAIN QUERY PLAN PRAGMA trusted_schema=0", columns_of_v}},
      {{"CREATE VIRTUAL TABLE r USING rtree(id, a, b)"},
       {"SELECT * FROM r"},
       {"CREATE TABLE c(a REFERENCES r_node(missing))", "INSERT INTO w SELECT count(*) FROM r"}},
      {{"CREATE VIRTUAL TABLE r USING rtree(id, a, b)", "ANALYZE"},
       {plan},
       {"INSERT INTO sqlite_stat1 VALUES('r_rowid', NULL, '1000000000')", plan}}};
  for (std::vector<std::vector<std::string>> requests : cases) {
    requests[0].emplace_back("CREATE TABLE w(a)");
    TwoMembers(/*foreign_keys=*/true).apply_each(requests);
  }
}

TEST(WriterHistoryTest, NoStatementShowsWhetherAVirtualTableIsConnected) {
  const CapturedLog log;
  std::vector<std::string> statements = {
      "INSERT INTO child VALUES('a')",
      "INSERT INTO child VALUES(NULL)",
      "INSERT INTO w SELECT count(*) FROM pragma_foreign_key_check",
      "ANALYZE v",
      "REINDEX v",
      "CREATE INDEX i ON v(term)",
      "ALTER TABLE v ADD b",
      "ALTER TABLE v RENAME TO renamed",
      "DROP INDEX sqlite_autoindex_v_1",
      "DROP TABLE v"};
  for (const char* pragma : {"foreign_key_list", "index_info", "index_list", "index_xinfo",
                             "integrity_check", "table_info", "table_list", "table_xinfo"}) {
    statements.push_back(fmt::format("SELECT * FROM pragma_{}('v')", pragma));
  }
  for (const char* module : {"fts5vocab(five, row)", "fts4aux(four)", "fts4(content=w)", "fts5(a)",
                             "fts3tokenize(simple)", "rtree(id, a, b)"}) {
    for (const std::string& sql : statements) {
      TwoMembers(/*foreign_keys=*/true)
          .apply_each(
              {{"CREATE VIRTUAL TABLE five USING fts5(a)", "CREATE TABLE w(a)",
                "CREATE VIRTUAL TABLE four USING fts4(a)", "CREATE TABLE child(a REFERENCES v)",
                fmt::format("CREATE VIRTUAL TABLE v USING {}", module)},
               {"SELECT * FROM v WHERE 0"},
               {sql}});
    }
  }
}

TEST(WriterHistoryTest, FullTextTableForgetsAMergeSettingThatWasRolledBack) {
  const CapturedLog log;
  int documents = 0;
  const auto insert = [&documents](int terms) {
    return fmt::format(
        "INSERT INTO f WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {}) "
        "SELECT group_concat(i || 'word{}', ' ') FROM n",
        terms, documents++);
  };
  std::vector<std::vector<std::string>> requests = {{"CREATE VIRTUAL TABLE f USING fts4(a)"}};
  // FTS4 merges by that setting only if the index has two levels, and the document is large.
  while (documents < 20) requests.push_back({insert(5000)});
  requests.push_back({"SAVEPOINT s", "INSERT INTO f(f) VALUES('automerge=2')", "ROLLBACK TO s"});
  requests.push_back({insert(25'000)});
  requests.push_back({"SELECT count(*) FROM f_segdir"});
  TwoMembers().apply_each(requests);
}

TEST(WriterHistoryTest, FullTextTableForgetsDocumentsWithoutTermsAtTheirCommit) {
  const auto index_after = [](const std::vector<std::vector<std::string>>& requests) {
    SimFileSystem files;
    MachineOnDisk member(files, {.reconnects = true});
    EXPECT_TRUE(member.open().ok());
    for (const std::vector<std::string>& sql : requests) {
      EXPECT_TRUE(member.apply({{.sql = sql, .unified = true, .budget = {.steps = 1 << 30}}}).ok());
    }
    return replica::text_of(member.results[0]);
  };
  const std::string create =
      "CREATE VIRTUAL TABLE f USING fts5(a, content='', contentless_delete=1)";
  const std::string empty = "INSERT INTO f VALUES('')";
  const std::string word = "INSERT INTO f VALUES('word')";
  const std::string read = "SELECT hex(block) FROM f_data";
  EXPECT_EQ(index_after({{create}, {empty, word}, {read}}),
            index_after({{create}, {empty}, {word}, {read}}));
}

TEST(WriterHistoryTest, FullTextTableCannotReadWhatDiffersBetweenMembers) {
  const CapturedLog log;
  for (const char* module : {"fts4(content=v)", "fts5(a, content=v)"}) {
    for (const char* source : {"pragma_page_count", "pragma_data_version"}) {
      const std::vector<std::string> schema = {
          "CREATE TABLE w(a)",
          fmt::format("CREATE VIEW v(rowid, a) AS SELECT 1, * FROM {}", source),
          fmt::format("CREATE VIRTUAL TABLE f USING {}", module)};
      const std::string only_connects = "INSERT INTO w SELECT a FROM f WHERE 0";
      TwoMembers().apply_each({schema, {only_connects}, {only_connects}});

      SimFileSystem files;
      MachineOnDisk member(files, {});
      ASSERT_TRUE(member.open().ok());
      ASSERT_TRUE(member.apply({{.sql = schema, .budget = {.steps = 1 << 30}}}).ok());
      for (const char* sql :
           {"INSERT INTO w SELECT a FROM f", "INSERT INTO f(f) VALUES('rebuild')"}) {
        ASSERT_TRUE(member.apply({{.sql = {sql}, .budget = {.steps = 1 << 30}}}).ok());
        EXPECT_NE(member.results.at(0).at(0).statements.at(0).error, "") << module << source << sql;
      }
    }
  }
}

TEST(WriterHistoryTest, ReadingTheSettingsOfAFullTextTableCostsNoSteps) {
  std::vector<std::string> schema = {"CREATE VIRTUAL TABLE f USING fts5(a)"};
  for (const char* key : {"rank", "Rank", "RANK"}) {
    schema.push_back(
        fmt::format("INSERT INTO f(f, rank) VALUES('{}', printf('bm25(%700000s)', '1'))", key));
  }
  const std::vector<std::string> search = {"SELECT a FROM f('x')"};
  TwoMembers members;
  members.apply({{.sql = schema}});  // below level 4, each spelling gets a row
  members.apply_each({search, search});
}

TEST(WriterHistoryTest, LastSpellingOfAFullTextSettingWins) {
  SimFileSystem files;
  MachineOnDisk member(files, {.reconnects = true});
  ASSERT_TRUE(member.open().ok());
  for (const char* sql :
       {"CREATE TABLE w(a)", "CREATE VIRTUAL TABLE f USING fts5(a)", "INSERT INTO f VALUES('x')",
        "INSERT INTO f(f, rank) VALUES('rank', 'bm25(1)')",
        "INSERT INTO f(f, rank) VALUES('RANK', 'bm25(0)')",
        "INSERT INTO w SELECT rank = 0 FROM f('x')"}) {
    ASSERT_TRUE(member.apply({{.sql = {sql}, .budget = {.steps = 1 << 30}}}).ok());
  }
  EXPECT_TRUE(member.dump().ends_with("w:\n1|\n")) << member.dump();
}

TEST(WriterHistoryTest, ReadOfWhatDiffersBetweenMembersChangesNothing) {
  const CapturedLog log;
  const auto dump_after = [](const std::string& sql) {
    SimFileSystem files;
    MachineOnDisk member(files, {});
    EXPECT_TRUE(member.open().ok());
    const std::vector<std::string> request = {
        "CREATE TABLE t(page_count); CREATE INDEX i ON t(page_count); INSERT INTO t VALUES(1)",
        "CREATE VIRTUAL TABLE four USING fts4(a); INSERT INTO four VALUES('a')",
        "INSERT INTO four VALUES('b')",
        "CREATE VIRTUAL TABLE five USING fts5(a, tokendata=1)",
        "CREATE VIRTUAL TABLE terms USING fts5vocab(five, row)",
        "BEGIN",
        "INSERT INTO five VALUES('a')",
        sql,
        "INSERT INTO five VALUES('b')",
        "COMMIT"};
    EXPECT_TRUE(
        member.apply({{.sql = request, .unified = true, .budget = {.steps = 1 << 30}}}).ok());
    return member.dump();
  };
  const std::string unchanged = dump_after("SELECT 1");
  for (const char* sql :
       {"SELECT optimize(four) FROM four, pragma_page_count",
        "SELECT * FROM terms, pragma_page_count", "SELECT * FROM five('a'), pragma_page_count",
        "SELECT * FROM pragma_page_count, pragma_optimize(0x10002)",
        "SELECT 1 FROM terms, t LEFT JOIN pragma_page_count USING(page_count)",
        "INSERT INTO t SELECT 2 FROM t LEFT JOIN pragma_page_count USING(page_count)",
        "INSERT INTO t SELECT 2 FROM t NATURAL LEFT JOIN pragma_page_count"}) {
    EXPECT_EQ(dump_after(sql), unchanged) << sql;
  }
  EXPECT_NE(dump_after("SELECT * FROM pragma_optimize(0x10002)"), unchanged);
}

TEST(WriterHistoryTest, TableWithATriggerBecomesAShadowTable) {
  TwoMembers().apply_each({{"CREATE VIRTUAL TABLE f USING fts5(a, content=doc_content)",
                            "CREATE TABLE doc_content(a)", "CREATE INDEX i ON doc_content(a)",
                            "CREATE TRIGGER g INSERT ON doc_content BEGIN SELECT 1; END"},
                           {"ALTER TABLE f RENAME TO doc"},
                           {"INSERT INTO doc_content VALUES(1)"},
                           {"CREATE TABLE later(a)"}});
}

TEST(WriterHistoryTest, FullTextTableHasItsColumnsWhileItIsDropped) {
  const std::string trigger =
      "CREATE TRIGGER g AFTER DELETE ON c BEGIN "
      "INSERT INTO w SELECT name FROM pragma_table_info('f'); END";
  TwoMembers(/*foreign_keys=*/true)
      .apply_each({{"CREATE TABLE t(a, b)", "CREATE VIRTUAL TABLE f USING fts4(content=t)",
                    "INSERT INTO f(docid, a) VALUES(1, 'a')", "CREATE TABLE w(a)",
                    "CREATE TABLE c(d REFERENCES f_docsize ON DELETE CASCADE)",
                    "INSERT INTO c VALUES(1)", trigger},
                   {"SELECT * FROM f"},
                   {"DROP TABLE f"}});
}

TEST(WriterHistoryTest, FullTextTableIsDroppedWithoutItsContentTable) {
  const CapturedLog log;
  SimFileSystem files;
  MachineOnDisk member(files, {});
  ASSERT_TRUE(member.open().ok());
  const auto errors_of = [&member](const std::vector<std::string>& sql) {
    EXPECT_TRUE(member.apply({{.sql = sql, .budget = {.steps = 1 << 30}}}).ok());
    std::string errors;
    for (const auto& each : member.results.at(0).at(0).statements) errors += each.error;
    return errors;
  };
  EXPECT_EQ(errors_of({"CREATE TABLE t(a, b)",
                       "CREATE VIRTUAL TABLE f USING fts4(content=t, notindexed=b)",
                       "EXPLAIN DROP TABLE f", "INSERT INTO f(docid, a, b) VALUES(1, 2, 3)"}),
            "");
  EXPECT_EQ(errors_of({"DROP TABLE t", "DROP TABLE f", "CREATE TABLE f_segdir(a)"}), "");
}

// The release before level 4 has these results.
TEST(WriterHistoryTest, CreateTriggerFlushesNoFullTextTableBelowTheFourthLevel) {
  const CapturedLog log;
  SimFileSystem files;
  MachineOnDisk member(files, {});
  ASSERT_TRUE(member.open().ok());
  ASSERT_TRUE(
      member.apply({{.sql = {"CREATE VIRTUAL TABLE f USING fts5(a)", "CREATE TABLE t(a)"}}}).ok());
  ASSERT_TRUE(member
                  .apply({{.sql = {"INSERT INTO f VALUES('a')",
                                   "CREATE TRIGGER g DELETE ON t BEGIN SELECT 1; END",
                                   "INSERT INTO f VALUES('b')"},
                           .transaction = true},
                          {.sql = {"INSERT INTO t SELECT count(*) FROM f_data"}}})
                  .ok());
  const std::string before = member.dump();
  EXPECT_TRUE(before.ends_with("t:\n3|\n")) << before;
  // That release exits here.
  ASSERT_TRUE(
      member
          .apply(
              {{.sql = {"BEGIN", "CREATE TRIGGER IF NOT EXISTS if INSERT ON t BEGIN SELECT 1; END",
                        "COMMIT"}}})
          .ok());
  EXPECT_EQ(member.dump(), before);
}

TEST(WriterHistoryTest, ChangeOfTheSchemaKeepsWhatAVirtualTableHasInMemory) {
  const CapturedLog log;
  SimFileSystem files;
  MachineOnDisk member(files, {});
  ASSERT_TRUE(member.open().ok());
  const std::string add = "INSERT INTO f VALUES('a')";
  const std::string count = "INSERT INTO t SELECT count(*) FROM f('a')";
  ASSERT_TRUE(member
                  .apply({{.sql = {"CREATE VIRTUAL TABLE f USING fts5(a)", "CREATE TABLE t(a)",
                                   "BEGIN", add, "PRAGMA recursive_triggers=1", add, count,
                                   "COMMIT", "BEGIN", add, "INSERT INTO f VALUES('a b')", count,
                                   "COMMIT", "INSERT INTO f(f) VALUES('integrity-check')"},
                           .budget = {.steps = 1 << 30}}})
                  .ok());
  for (const auto& each : member.results.at(0).at(0).statements) EXPECT_EQ(each.error, "");
  EXPECT_TRUE(member.dump().ends_with("t:\n2|\n4|\n")) << member.dump();
}

TEST(WriterHistoryTest, OnlyTheFileDecidesWhetherItsEncodingCanChange) {
  const CapturedLog log;
  const std::vector<std::string> change = {"PRAGMA encoding=utf16", "CREATE TABLE w(a)",
                                           "INSERT INTO w VALUES(hex('a'))", "SELECT * FROM w"};
  TwoMembers().apply_each({{"CREATE TABLE t(a)", "DROP TABLE t"}, change});
  TwoMembers().apply_each({{"CREATE TABLE t(a)", "SELECT missing"}, change});
}

TEST(WriterHistoryTest, AlterColumnNeedsTheFourthLevel) {
  SimFileSystem files;
  MachineOnDisk member(files, {});
  ASSERT_TRUE(member.open().ok());
  const auto is_syntax_error = [&member](const sqlite::Budget& budget) {
    EXPECT_TRUE(member.apply({{.sql = {"ALTER TABLE x ALTER a TO a INT"}, .budget = budget}}).ok());
    return replica::text_of(member.results[0]).find("near \"TO\": syntax error") !=
           std::string::npos;
  };
  ASSERT_TRUE(member.apply({{.sql = {"CREATE TABLE x(a)"}}}).ok());
  EXPECT_TRUE(is_syntax_error({}));
  EXPECT_FALSE(
      is_syntax_error({.steps = 1 << 30}));  // an entry with a budget has the highest level
  EXPECT_TRUE(is_syntax_error({}));
}

TEST(WriterHistoryTest, CaseSensitiveLikeEndsWithItsRequestEvenIfAStatementIsOpen) {
  for (const bool is_fourth_level : {false, true}) {
    SimFileSystem files;
    MachineOnDisk member(files, {});
    ASSERT_TRUE(member.open().ok());
    const auto result_of = [&](const std::vector<std::string>& sql) {
      const sqlite::Budget budget{.steps = is_fourth_level ? 1U << 30 : 0};
      EXPECT_TRUE(
          member.apply({{.sql = sql, .transaction = true, .unified = true, .budget = budget}})
              .ok());
      return replica::text_of(member.results[0]);
    };
    result_of({"CREATE VIRTUAL TABLE r USING rtree(id, a, b)", "CREATE TABLE t(a TEXT PRIMARY KEY)",
               "INSERT INTO t VALUES('Ann')"});
    const std::string search = "SELECT a FROM t WHERE a LIKE 'a%'";
    const std::string during =
        result_of({"INSERT INTO r VALUES(1, 1, 2)", "PRAGMA case_sensitive_like = 1", search});
    EXPECT_EQ(during.find("Ann") == std::string::npos, is_fourth_level) << during;
    EXPECT_NE(result_of({search}).find("Ann"), std::string::npos);
  }
}

TEST(WriterHistoryTest, ViewWithoutTablesIsDefinedAnew) {
  TwoMembers().apply_each({{"CREATE VIEW v AS SELECT * FROM (SELECT 1)"},
                           {"SELECT * FROM v"},
                           {"DROP VIEW v", "CREATE VIEW v AS SELECT 2", "SELECT * FROM v"}});
}

TEST(WriterHistoryTest, ViewComesToReadWhatAWriteMustNot) {
  TwoMembers().apply_each({{"CREATE TABLE t(a)", "CREATE VIEW v AS SELECT a FROM t"},
                           {"INSERT INTO t SELECT * FROM v"},
                           {"DROP VIEW v", "CREATE VIEW v AS SELECT count(*) FROM dbstat"},
                           {"INSERT INTO t SELECT * FROM v"}});
}

TEST(WriterHistoryTest, TableOfALimitedDeleteLosesItsRowids) {
  const std::string pop = "DELETE FROM q ORDER BY a LIMIT 1";
  TwoMembers().apply_each(
      {{"CREATE TABLE q(a)"},
       {pop},
       {"DROP TABLE q", "CREATE TABLE q(a PRIMARY KEY) WITHOUT ROWID", "INSERT INTO q VALUES(1)"},
       {pop}});
}

TEST(WriterHistoryTest, TemporaryDatabaseIsOpenedInAnyWay) {
  for (const char* opens : {"CREATE TRIGGER temp.x AFTER INSERT ON u BEGIN DELETE FROM u; END",
                            "ALTER TABLE other RENAME TO w", "SELECT * FROM sqlite_temp_master"}) {
    TwoMembers().apply_each({{"CREATE TABLE u(a)", "CREATE TABLE other(a)"},
                             {opens},
                             {"INSERT INTO u VALUES(1)"},
                             {"PRAGMA temp_store=MEMORY", "INSERT INTO u VALUES(2)"}});
  }
}

TEST(WriterHistoryTest, SettingIsChangedByAStatementThatIsOnlyPrepared) {
  TwoMembers().apply_each({{"CREATE TABLE t(a)", "INSERT INTO t VALUES(1), (2)"},
                           {"SELECT a FROM t"},
                           {"EXPLAIN PRAGMA reverse_unordered_selects=1", "SELECT a FROM t"}});
}

TEST(WriterHistoryTest, OptimizeStandsBehindAnotherPragma) {
  TwoMembers().apply_each(
      {{"CREATE TABLE o(a, b)", "CREATE INDEX oa ON o(a)", "INSERT INTO o VALUES(1, 1), (2, 2)",
        "ANALYZE"},
       {"INSERT INTO o WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 5000) "
        "SELECT i, i FROM n"},
       {"UPDATE o SET b = 0 WHERE a = 5"},
       {"PRAGMA analysis_limit=400; PRAGMA optimize"}});
}

TEST(WriterHistoryTest, FullTextSearchShowsItsCounters) {
  const std::vector<std::string> reads = {"SELECT f FROM f('x')", "SELECT f FROM f('*reads')"};
  TwoMembers().apply_each(
      {{"CREATE VIRTUAL TABLE f USING fts5(a)", "INSERT INTO f VALUES('x')"}, reads, reads});
}

TEST(WriterHistoryTest, TablesAreClearedBeforeARandomRowidIsChosen) {
  TwoMembers().apply_each(
      {{"CREATE TABLE full(id INTEGER PRIMARY KEY)", "INSERT INTO full VALUES(9223372036854775807)",
        "CREATE TABLE t(a UNIQUE)", "CREATE TABLE k(a PRIMARY KEY) WITHOUT ROWID",
        "INSERT INTO t VALUES(1), (2)", "INSERT INTO k VALUES(1), (2)", "ANALYZE"},
       {"ANALYZE"},
       {"DELETE FROM t", "DELETE FROM k", "INSERT INTO full VALUES(NULL)"}});
}

TEST(WriterHistoryTest, RowThatReplacesAnEqualOneStoresNothing) {
  TwoMembers members;
  members.apply_each(
      {{"CREATE TABLE t(k INTEGER PRIMARY KEY, v)", "INSERT INTO t VALUES(1, 2)",
        "CREATE TABLE w(k PRIMARY KEY, v) WITHOUT ROWID", "INSERT INTO w VALUES(1, 2)"}});
  for (const char* sql :
       {"REPLACE INTO t VALUES(1, 2)", "REPLACE INTO w VALUES(1, 2)", "UPDATE t SET v = 2",
        "UPDATE w SET v = 2", "INSERT INTO t VALUES(1, 2) ON CONFLICT DO UPDATE SET v = 2"}) {
    // The error of the open transaction lists what is stored.
    members.apply({{.sql = {sql, "BEGIN"}, .budget = {.steps = 1 << 30}}});
  }
}

TEST(WriterHistoryTest, WritesDoNotSeeWhereTablesLieInTheFile) {
  const CapturedLog log;
  for (const bool has_gap : {false, true}) {
    SimFileSystem files;
    MachineOnDisk member(files, {});
    ASSERT_TRUE(member.open().ok());
    const auto rows_of = [&member](const std::string& sql) {
      EXPECT_TRUE(
          member.apply({{.sql = {sql}, .unified = true, .budget = {.steps = 1 << 30}}}).ok());
      EXPECT_EQ(member.results.at(0).at(0).statements.at(0).error, "") << sql;
      return replica::text_of(member.results[0]);
    };
    rows_of("CREATE TABLE w(a)");
    if (has_gap) rows_of("INSERT INTO w VALUES(zeroblob(50000))");
    for (const char* sql :
         {"CREATE TABLE t(a)", "CREATE VIEW v AS SELECT * FROM sqlite_schema",
          "CREATE TABLE copy(type TEXT, name TEXT, tbl_name TEXT, rootpage INT, sql TEXT)",
          "CREATE VIRTUAL TABLE f USING fts5(name, rootpage, content=sqlite_master)",
          "DELETE FROM w", "INSERT INTO copy SELECT * FROM sqlite_master",
          "CREATE TABLE made AS SELECT * FROM sqlite_master",
          "INSERT INTO w SELECT rootpage FROM copy WHERE name IN ('t', 'v')",
          "INSERT INTO w SELECT rootpage FROM made WHERE name = 't'",
          "INSERT INTO w SELECT rootpage FROM v WHERE name = 't'",
          "INSERT INTO w SELECT rootpage FROM f WHERE name = 't'",
          "INSERT INTO w SELECT rootpage FROM v a JOIN v b USING(rootpage) WHERE b.name = 't'"}) {
      rows_of(sql);
    }
    EXPECT_NE(member.dump().find("\nw:\n0|\n3|\n3|\n3|\n3|\n3|\n"), std::string::npos)
        << member.dump();
    const std::string read = rows_of(
        "SELECT iif(rootpage > 10, 'far', 'near') AS place FROM sqlite_master WHERE name = 't'");
    EXPECT_NE(read.find(has_gap ? "far" : "near"), std::string::npos) << read;
    // The authorizer does not learn of these reads, so their results may decide a commit.
    for (const char* source :
         {"(SELECT 3 AS rootpage) JOIN sqlite_master USING(rootpage) WHERE name = 't'",
          "f WHERE rootpage = 3 AND name = 't'"}) {
      rows_of(fmt::format("SELECT 1 FROM {}", source));
      EXPECT_EQ(member.results[0][0].statements[0].rows->count, 1U) << source;
    }
    rows_of("DROP TABLE t; ALTER TABLE w RENAME TO renamed; VACUUM");
    EXPECT_NE(rows_of("PRAGMA integrity_check").find("ok"), std::string::npos);
  }
}

TEST(WriterHistoryTest, WritesDoNotLearnWhichCompilerBuiltTheMember) {
  const CapturedLog log;
  SimFileSystem files;
  MachineOnDisk member(files, {});
  ASSERT_TRUE(member.open().ok());
  const std::string compiler = sqlite::compile_options().at(1);
  ASSERT_TRUE(compiler.starts_with("COMPILER="));
  const std::string sql = fmt::format(R"(
      CREATE TABLE w AS SELECT compile_options, sqlite_compileoption_get(1),
        sqlite_compileoption_used('{}'), sqlite_compileoption_used('sqlite_enable_fts5'),
        sqlite_compileoption_used('ENABLE_FTS')
      FROM pragma_compile_options WHERE compile_options GLOB 'COMPILER*')",
                                      compiler);
  ASSERT_TRUE(member.apply({{.sql = {sql}, .budget = {.steps = 1 << 30}}}).ok());
  EXPECT_NE(member.dump().find("\nw:\nCOMPILER=unknown|COMPILER=unknown|0|1|0|\n"),
            std::string::npos)
      << member.dump();
}

TEST(WriterHistoryTest, StaleIndexDoesNotDamageItsTable) {
  const CapturedLog log;
  for (const char* options : {"", "WITHOUT ROWID"}) {
    for (const char* write :
         {"REPLACE INTO t VALUES(7, 2, 'z')", "REPLACE INTO t(k, a, z) SELECT 7, 2, 'z'",
          "UPDATE OR REPLACE t SET k = 7, a = 2, z = 'z' WHERE k = 3",
          "INSERT INTO t VALUES(7, 2, 'z') ON CONFLICT DO UPDATE SET a = 9"}) {
      SCOPED_TRACE(fmt::format("{} {}", write, options));
      SimFileSystem files;
      MachineOnDisk member(files, {});
      ASSERT_TRUE(member.open().ok());
      // "z" is a string at first, and then a column.
      const std::string stale = fmt::format(R"(
          CREATE TABLE t(k INTEGER PRIMARY KEY, a) {}; CREATE UNIQUE INDEX i ON t(a) WHERE "z" = 'z';
          INSERT INTO t VALUES(1, 1), (2, 2), (3, 3), (4, 4), (9, 9); ALTER TABLE t ADD z;
          DELETE FROM t WHERE k < 3)",
                                            options);
      const std::vector<std::string> sql = {stale, write, "REINDEX", "PRAGMA integrity_check"};
      ASSERT_TRUE(member.apply({{.sql = sql, .unified = true, .budget = {.steps = 1 << 30}}}).ok());
      const command::StatementResult& check = member.results.at(0).at(0).statements.at(3);
      ASSERT_NE(check.rows, nullptr);
      EXPECT_TRUE(check.rows->values.ends_with("ok")) << replica::text_of(member.results[0]);
    }
  }
}

// Fails each read of `sql` in turn. If the member goes on, it must have stored the number 3.
void expect_that_no_failed_read_changes(const std::string& sql) {
  SCOPED_TRACE(sql);
  for (std::uint64_t reads = 0;; reads++) {
    SimFileSystem files;
    MachineOnDisk member(files, {.reconnects = true});
    ASSERT_TRUE(member.open().ok());
    const auto apply = [&member](const std::string& text) {
      return member.apply({{.sql = {text}, .budget = {.memory_bytes = 1 << 30}}});
    };
    ASSERT_TRUE(apply("CREATE TABLE w(a); CREATE VIRTUAL TABLE f USING fts5(a)").ok());
    files.fail_read_after(reads);
    const Status status = apply(sql);
    if (files.fail_read_after(std::nullopt)) {
      EXPECT_GT(reads, 0U);
      return;
    }
    const Result<Bytes> copy = files.read_file("/copy.db");
    EXPECT_FALSE(copy.ok() && copy->find("wrong") != std::string::npos) << reads;
    if (status.ok()) {
      EXPECT_NE(member.dump().find("\nw:\n3|\n"), std::string::npos) << reads;
    }
  }
}

TEST(WriterHistoryTest, FailedReadOfOneMemberNeverBecomesAResult) {
  const CapturedLog log;
  expect_that_no_failed_read_changes("INSERT INTO w SELECT ncol FROM pragma_table_list('f')");
  expect_that_no_failed_read_changes(R"(
      INSERT INTO w SELECT iif(ncol = 3, 3, 'wrong') FROM pragma_table_list('f');
      VACUUM INTO '/copy.db')");
  // With another number of columns, this one would never end.
  expect_that_no_failed_read_changes(R"(
      INSERT INTO w WITH RECURSIVE c(x) AS (
        SELECT ncol FROM pragma_table_list('f') UNION ALL SELECT x FROM c WHERE x <> 3)
      SELECT max(x) FROM c)");
}

TEST(WriterHistoryTest, NewConnectionsGiveTheSameResultsAndCounts) {
  const CapturedLog quiet;
  for (const std::uint64_t seed : seeds(15)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    replica::RandomStatements statements(seed + 9000);
    TwoMembers members(/*foreign_keys=*/seed % 2 == 0);
    members.apply(replica::RandomStatements::schema());
    for (int i = 0; i < 100; i++) ASSERT_NO_FATAL_FAILURE(members.apply(statements.entry()));
    members.compare();
  }
}

TEST(WriterHistoryTest, SettingOfAnAttemptOnAFullDiskIsUndone) {
  SimFileSystem files;
  MachineOnDisk machine(files, {});
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply({{{"CREATE TABLE t(a)", "CREATE TABLE z(a)"}}}).ok());
  files.set_capacity(files.used_bytes() + 100'000);
  const Status full = machine.apply(
      {{{"INSERT INTO t VALUES(0)", "BEGIN", "INSERT INTO t VALUES('A' LIKE 'a')",
         "PRAGMA case_sensitive_like=ON", "INSERT INTO z VALUES(zeroblob(500000))", "COMMIT"}}});
  ASSERT_EQ(full.code(), Code::kDiskFull) << full.text();
  files.set_capacity(std::nullopt);
  ASSERT_EQ(machine.resume().text(), "");
  EXPECT_NE(machine.dump().find("\nt:\n0|\n1|\nz:"), std::string::npos);
}

}  // namespace
}  // namespace rqlite::execution
