#include "storage/execution/writer.h"

#include <gtest/gtest.h>

#include "execution/request_applier.h"

namespace rqlite::execution {
namespace {

const std::vector<std::string> kFamily = {"CREATE TABLE p(id INTEGER PRIMARY KEY)",
                                          "CREATE TABLE c(p REFERENCES p)"};
const std::vector<std::string> kOrphan = {"INSERT INTO c VALUES(7)"};
constexpr const char* kRefused = "FOREIGN KEY constraint failed";

TEST(WriterTest, EntryDecidesAboutForeignKeys) {
  for (const bool flag : {false, true}) {
    RequestApplier applier(flag);
    EXPECT_EQ(applier.apply(kFamily), "ok, ok");
    EXPECT_EQ(applier.apply(kOrphan, {}, command::kSecondLevel, true), kRefused);
    EXPECT_EQ(applier.apply(kOrphan, {}, command::kSecondLevel, false), "ok");
    EXPECT_EQ(applier.apply(kOrphan, {}, command::kSecondLevel, true), kRefused);
  }
}

TEST(WriterTest, NodeFlagDecidesAboutForeignKeysAtFirstLevel) {
  for (const bool flag : {false, true}) {
    RequestApplier applier(flag);
    EXPECT_EQ(applier.apply(kFamily), "ok, ok");
    EXPECT_EQ(applier.apply(kOrphan, {}, command::kFirstLevel), flag ? kRefused : "ok");
  }
}

TEST(WriterTest, ClientPragmaForeignKeysOverridesEntry) {
  RequestApplier applier;
  EXPECT_EQ(applier.apply(kFamily), "ok, ok");
  EXPECT_EQ(applier.apply({"PRAGMA foreign_keys=1"}), "ok");
  EXPECT_EQ(applier.apply(kOrphan), kRefused);
}

TEST(WriterTest, SchemaIsReadAgainOnlyIfItMayHaveChanged) {
  RequestApplier applier;
  EXPECT_EQ(applier.apply(kFamily), "ok, ok");
  const auto reloads = [&](const std::string& sql) {
    const std::uint64_t before = applier.schema_generation();
    EXPECT_EQ(applier.apply({sql}), "ok");
    return applier.schema_generation() != before;
  };
  for (const char* sql :
       {"CREATE TABLE IF NOT EXISTS p(a)", "CREATE VIEW IF NOT EXISTS p AS SELECT 1",
        "DROP TABLE IF EXISTS absent", "PRAGMA foreign_keys=OFF", "PRAGMA busy_timeout=1"}) {
    EXPECT_FALSE(reloads(sql)) << sql;
  }
  for (const char* sql :
       {"CREATE TABLE IF NOT EXISTS n(a); CREATE TABLE IF NOT EXISTS p(a)", "ANALYZE",
        "PRAGMA recursive_triggers=1", "PRAGMA temp.cache_size=5; CREATE TEMP TABLE p(a)"}) {
    EXPECT_TRUE(reloads(sql)) << sql;
  }
}

TEST(WriterTest, UsualSettingsEndWithTheirRequest) {
  RequestApplier applier;
  EXPECT_EQ(applier.apply(kFamily), "ok, ok");
  const auto settings = [&] {
    return applier.read(
        "SELECT timeout || ' ' || cache_size || ' ' || foreign_keys FROM "
        "pragma_busy_timeout, pragma_cache_size, pragma_foreign_keys");
  };
  const std::string before = settings();
  EXPECT_EQ(applier.apply({"PRAGMA busy_timeout=1; PRAGMA cache_size=5; PRAGMA foreign_keys=1"}),
            "ok");
  EXPECT_EQ(settings(), before);
  EXPECT_EQ(applier.apply(kOrphan), "ok");
}

TEST(WriterTest, WriteCannotReadFileLayout) {
  RequestApplier applier;
  EXPECT_EQ(applier.apply({"CREATE TABLE t(a)"}), "ok");
  for (const std::string source : {"pragma_page_count", "pragma_freelist_count", "dbstat"}) {
    const std::string insert = "INSERT INTO t SELECT 1 FROM " + source;
    EXPECT_EQ(applier.apply({insert}),
              "a statement that writes cannot read what differs between members");
    EXPECT_EQ(applier.apply({"SELECT count(*) FROM " + source}), "ok");
    // As members of the first release do.
    EXPECT_EQ(applier.apply({insert}, {}, command::kFirstLevel), "ok");
  }
}

// A member that starts from a snapshot has never seen them, and would plan otherwise.
TEST(WriterTest, StatisticsOfRolledBackAnalyzeAreForgotten) {
  RequestApplier applier;
  EXPECT_EQ(applier.apply({"CREATE TABLE other(v)", "CREATE INDEX o ON other(v)",
                           "INSERT INTO other VALUES(1)", "ANALYZE"}),
            "ok, ok, ok, ok");
  EXPECT_EQ(applier.apply({"CREATE TABLE t(few, many)", "CREATE INDEX of_many ON t(many)",
                           "CREATE INDEX of_few ON t(few)"}),
            "ok, ok, ok");
  constexpr const char* kFill =
      "INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 500) "
      "SELECT i % 2, i FROM n";
  EXPECT_EQ(applier.apply({kFill}), "ok");
  constexpr const char* kPlan = "EXPLAIN QUERY PLAN SELECT * FROM t WHERE few = 1 AND many = 7";
  const std::string before = applier.read(kPlan);
  EXPECT_EQ(applier.apply({"ANALYZE", "INSERT INTO nowhere VALUES(1)"}, {.transaction = true}),
            "ok, no such table: nowhere");
  EXPECT_EQ(applier.read(kPlan), before);
  EXPECT_EQ(applier.apply({"ANALYZE"}), "ok");
  EXPECT_NE(applier.read(kPlan), before);
}

}  // namespace
}  // namespace rqlite::execution
