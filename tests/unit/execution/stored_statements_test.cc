#include "storage/execution/stored_statements.h"

#include <gtest/gtest.h>

#include <cerrno>

#include "execution/request_applier.h"
#include "fakes/seeds.h"

namespace rqlite::execution {
namespace {

class StoredStatementsTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(applier_.apply({"CREATE TABLE t(a UNIQUE)"}), "ok"); }

  RequestApplier applier_;
};

TEST_F(StoredStatementsTest, ErrorOfLeftOpenTransactionNamesStoredStatements) {
  EXPECT_EQ(applier_.apply({"INSERT INTO t VALUES(1)", "BEGIN", "INSERT INTO t VALUES(2)"}),
            std::string(kLeftOpen) + ". Stored: statement 1");
  EXPECT_EQ(applier_.apply({"BEGIN", "INSERT INTO t VALUES(2)"}), kLeftOpen);
  EXPECT_EQ(applier_.apply({"INSERT INTO t VALUES(3); BEGIN; INSERT INTO t VALUES(4)"}),
            std::string(kLeftOpen) + ". Stored: statement 1 (in part)");
  EXPECT_EQ(applier_.read("SELECT a FROM t"), "1,3");
}

TEST_F(StoredStatementsTest, ErrorOfLostTransactionNamesStoredStatements) {
  const command::RequestFlags atomic{.transaction = true};
  const std::string lost = "cannot commit - no transaction is active";
  EXPECT_EQ(
      applier_.apply({"INSERT INTO t VALUES(1)", "COMMIT", "INSERT INTO t VALUES(2)"}, atomic),
      lost + ". Stored: statements 1 to 3");
  EXPECT_EQ(
      applier_.apply({"INSERT INTO t VALUES(3)", "ROLLBACK", "INSERT INTO t VALUES(4)"}, atomic),
      lost + ". Stored: statement 3");
  EXPECT_EQ(applier_.read("SELECT a FROM t"), "1,2,4");
}

TEST_F(StoredStatementsTest, UndoneScriptHasStoredNothing) {
  const command::RequestFlags atomic{.unified = true, .script = true, .is_all_or_nothing = true};
  EXPECT_EQ(applier_.apply({"INSERT INTO t VALUES(1)", "BEGIN"}, atomic), kLeftOpen);
  // The only connection is replaced, so SQLite rebuilds the WAL's index from its file.
  ASSERT_TRUE(applier_.reconnect().ok());
  EXPECT_EQ(applier_.read("SELECT a FROM t"), "");
}

// What runs alone commits piece by piece. Wherever the disk is full, each piece is stored once.
void expect_same_rows_after_full_disk(const std::vector<std::string>& request) {
  std::string all_ok = "ok";
  for (std::size_t i = 1; i < request.size(); i++) all_ok += ", ok";
  std::string expected;
  bool was_full = true;
  for (std::uint64_t step = 0; was_full; step += steps_apart()) {
    SCOPED_TRACE("no room at operation " + std::to_string(step));
    RequestApplier applier;
    ASSERT_EQ(applier.apply({"CREATE TABLE t(a)"}), "ok");
    if (!expected.empty()) applier.files().fail_after(step, ENOSPC);
    Status status = applier.begin(request);
    was_full = expected.empty() || !status.ok();
    while (!status.ok()) {
      ASSERT_EQ(status.code(), Code::kDiskFull) << status.text();
      ASSERT_TRUE(applier.can_retry());
      status = applier.resume();
    }
    ASSERT_EQ(applier.result(), all_ok);
    const std::string rows = applier.read("SELECT a FROM t");
    if (expected.empty()) expected = rows;
    ASSERT_EQ(rows, expected);
  }
}

TEST(FullDisk, RequestStartsAgain) {
  expect_same_rows_after_full_disk({
      "INSERT INTO t VALUES(1); INSERT INTO t SELECT hex(zeroblob(3000)); INSERT INTO t VALUES(2)",
      "CREATE TEMP TABLE kept AS SELECT count(*) AS n FROM t",
      "BEGIN",
      "INSERT INTO t VALUES(3)",
      "COMMIT; INSERT INTO t SELECT n FROM kept",
      "INSERT INTO t VALUES(random())",
      "INSERT INTO t SELECT last_insert_rowid() + random()",
  });
}

TEST(FullDisk, SettingsOfARolledBackTransactionAreUndone) {
  const std::string store_settings =
      "INSERT INTO t SELECT ('a' LIKE 'A') || (SELECT * FROM pragma_recursive_triggers) || "
      "(SELECT * FROM pragma_analysis_limit) || (SELECT * FROM pragma_secure_delete) || n "
      "FROM kept";
  expect_same_rows_after_full_disk({
      "CREATE TEMP TABLE kept AS SELECT 7 AS n",
      "PRAGMA analysis_limit=5",
      "BEGIN; PRAGMA recursive_triggers=ON; INSERT INTO t VALUES(1); COMMIT",
      "BEGIN",
      store_settings,
      "PRAGMA case_sensitive_like=ON; PRAGMA analysis_limit=6; PRAGMA main.secure_delete=0",
      "EXPLAIN PRAGMA recursive_triggers=OFF; PRAGMA analysis_limit=8; PRAGMA unknown=1",
      store_settings,
      "COMMIT",
  });
}

// PRAGMA optimize analyses what has no statistics, so it must not find those of its first attempt.
TEST(FullDisk, StatisticsAreStoredAfterFullDisk) {
  const std::vector<std::string> schema = {
      "CREATE TABLE t(a); CREATE INDEX ta ON t(a); INSERT INTO t VALUES(1); ANALYZE",
      "CREATE TABLE u(a); CREATE INDEX ua ON u(a); INSERT INTO u VALUES(2)"};
  std::string expected;
  bool was_full = true;
  for (std::uint64_t step = 0; was_full; step += steps_apart()) {
    SCOPED_TRACE("no room at operation " + std::to_string(step));
    RequestApplier applier;
    ASSERT_EQ(applier.apply(schema), "ok, ok");
    if (!expected.empty()) applier.files().fail_after(step, ENOSPC);
    Status status = applier.begin({"SELECT 1", "PRAGMA optimize"}, {.unified = true});
    was_full = expected.empty() || !status.ok();
    while (!status.ok()) {
      ASSERT_TRUE(applier.can_retry());
      status = applier.resume();
    }
    const std::string statistics = applier.read("SELECT idx || ' ' || stat FROM sqlite_stat1");
    if (expected.empty()) expected = statistics;
    ASSERT_EQ(statistics, expected);
  }
  EXPECT_NE(expected, "");
}

}  // namespace
}  // namespace rqlite::execution
