#include "common/sql/table_statements.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rqlite::sql {
namespace {

TEST(TableStatementsTest, DropNamesItsTable) {
  const TableName table =
      table_dropped_by("drop /**/ TABLE if exists Temp . `A b`;").value_or(TableName());
  EXPECT_EQ(table.schema, "temp");
  EXPECT_EQ(table.name, "a b");
  EXPECT_FALSE(table_dropped_by("DROP VIEW t"));
}

TEST(TableStatementsTest, OnlyARenamedTableGetsAName) {
  const TableRename rename =
      table_rename_by(R"(ALTER TABLE main.n RENAME TO "T")").value_or(TableRename());
  EXPECT_EQ(rename.from, "n");
  EXPECT_EQ(rename.to, "t");
  EXPECT_FALSE(table_rename_by("ALTER TABLE n RENAME c TO t"));
}

TEST(TableStatementsTest, EachFormOfACopyHasItsSourceAndTarget) {
  for (const char* statement :
       {"INSERT INTO n SELECT * FROM t", "insert or ignore into main.N(a) select a from main.[T]",
        "REPLACE INTO n SELECT * FROM u, t", "INSERT INTO n SELECT * FROM u LEFT JOIN 't'",
        "INSERT INTO n SELECT * FROM (t)", "INSERT INTO n SELECT * FROM (SELECT * FROM t)",
        "CREATE TEMP TABLE IF NOT EXISTS n AS SELECT * FROM t",
        "UPDATE OR ABORT n SET a = (SELECT a FROM t)", "UPDATE n SET a = t.a FROM t",
        "WITH w(a) AS (SELECT replace(a, 1, 2) FROM t) INSERT INTO n SELECT * FROM w"}) {
    const RowCopy copy = row_copy_by(statement).value_or(RowCopy());
    EXPECT_EQ(copy.target, "n") << statement;
    EXPECT_THAT(copy.sources, testing::Contains("t")) << statement;
  }
}

TEST(TableStatementsTest, OtherStatementsCopyNothing) {
  for (const char* statement :
       {"INSERT INTO n VALUES('FROM t', t)", "DELETE FROM t", "SELECT * FROM t",
        "CREATE VIEW n AS SELECT * FROM t", "WITH w AS (SELECT * FROM t) SELECT * FROM w",
        "INSERT INTO t SELECT * FROM t", "CREATE TABLE t(a, b)", ""}) {
    EXPECT_FALSE(row_copy_by(statement)) << statement;
  }
}

}  // namespace
}  // namespace rqlite::sql
