#include <gtest/gtest.h>

#include <algorithm>
#include <memory>

#include "common/sql/scanner.h"
#include "fakes/temporary_folder.h"
#include "storage/sqlite/files/entry_vfs.h"
#include "storage/sqlite/maintenance.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::sqlite {
namespace {

using Statements = std::vector<std::string>;

class OptimizeTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto writer = Connection::open_writer(folder_.path() + "/db", vfs_, false);
    ASSERT_TRUE(writer.ok());
    writer_ = std::move(*writer);
  }

  void run(std::string_view sql) {
    const Error error = writer_->execute(sql);
    ASSERT_TRUE(error.ok()) << error.text;
  }
  // Creates a table with an indexed column and this many rows.
  void make_table(const std::string& name, int rows) {
    const std::string quoted = sql::quoted_name(name);
    run("CREATE TABLE " + quoted + "(\"a column\", b); CREATE INDEX " +
        sql::quoted_name("index of " + name) + " ON " + quoted + "(\"a column\")");
    grow(name, rows);
  }
  void grow(const std::string& name, int rows) {
    run("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT " +
        std::to_string(rows) + ") INSERT INTO " + sql::quoted_name(name) + " SELECT i, i FROM n");
  }
  // Returns the wanted statements, in order.
  Statements wanted() {
    Result<Statements> statements = wanted_analyses(*writer_);
    EXPECT_TRUE(statements.ok()) << statements.status().text();
    EXPECT_FALSE(writer_->session_changed());
    std::sort(statements->begin(), statements->end());
    return *statements;
  }
  std::string statistics() {
    std::string_view sql = "SELECT count(*) FROM sqlite_schema WHERE name = 'sqlite_stat1'";
    Error error;
    Statement statement = writer_->prepare(sql, false, error);
    EXPECT_EQ(statement.step(error), Statement::Step::kRow);
    return std::to_string(statement.column(0).integer);
  }

  const TemporaryFolder folder_{"optimize"};
  EntryVfs vfs_;
  std::unique_ptr<Connection> writer_;
};

TEST_F(OptimizeTest, EmptyDatabaseNeedsNoAnalyze) { EXPECT_EQ(wanted(), Statements()); }

TEST_F(OptimizeTest, TablesThatWereNeverAnalyzedWantIt) {
  make_table("t", 1000);
  make_table("odd \" name", 0);
  run("DROP TABLE IF EXISTS gone");
  make_table("u", 1000);
  const Statements found = wanted();
  EXPECT_NE(std::find(found.begin(), found.end(), "ANALYZE \"main\".\"t\""), found.end());
  EXPECT_NE(std::find(found.begin(), found.end(), "ANALYZE \"main\".\"u\""), found.end());
}

TEST_F(OptimizeTest, AskingChangesNothing) {
  make_table("t", 1000);
  EXPECT_EQ(wanted().size(), 1u);
  EXPECT_EQ(statistics(), "0");
  EXPECT_EQ(wanted().size(), 1u);
}

TEST_F(OptimizeTest, NamedStatementsRunAndSuffice) {
  make_table("t", 1000);
  make_table("it's \"odd\"", 10);
  for (const std::string& statement : wanted()) run(statement);
  EXPECT_EQ(statistics(), "1");
  EXPECT_EQ(wanted(), Statements());
}

TEST_F(OptimizeTest, TableThatHasGrownMuchNeedsAnalyzeAgain) {
  make_table("t", 100);
  make_table("u", 100);
  run("ANALYZE");
  EXPECT_EQ(wanted(), Statements());
  grow("t", 20'000);
  EXPECT_EQ(wanted(), Statements{"ANALYZE \"main\".\"t\""});
}

TEST_F(OptimizeTest, NewIndexLeavesOtherStatisticsAlone) {
  make_table("t", 1000);
  run("CREATE TABLE u(a PRIMARY KEY, b) WITHOUT ROWID");
  grow("u", 1000);
  run("ANALYZE; CREATE INDEX few ON t(b) WHERE b < 5; CREATE INDEX of_u ON u(b)");
  EXPECT_EQ(wanted(), (Statements{"ANALYZE \"main\".\"few\"", "ANALYZE \"main\".\"of_u\""}));
  for (const std::string& statement : wanted()) run(statement);
  EXPECT_EQ(wanted(), Statements());
}

TEST_F(OptimizeTest, NewIndexDoesNotHideThatItsTableHasGrown) {
  make_table("t", 100);
  run("ANALYZE");
  grow("t", 20'000);
  run("CREATE INDEX second ON t(b); ANALYZE second");
  EXPECT_EQ(wanted(), Statements{"ANALYZE \"main\".\"t\""});
  run(wanted().front());
  EXPECT_EQ(wanted(), Statements());
}

TEST_F(OptimizeTest, VirtualTablesAndViewsDoNotDisturb) {
  run("CREATE VIRTUAL TABLE f USING fts5(x); CREATE VIEW v AS SELECT * FROM f");
  make_table("t", 1000);
  const Statements found = wanted();
  EXPECT_NE(std::find(found.begin(), found.end(), "ANALYZE \"main\".\"t\""), found.end());
  for (const std::string& statement : found) run(statement);
}

}  // namespace
}  // namespace rqlite::sqlite
