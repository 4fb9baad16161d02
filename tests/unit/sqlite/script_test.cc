#include "storage/sqlite/text/script.h"

#include <gtest/gtest.h>

#include <string>

namespace rqlite::sqlite {
namespace {

std::string wrapped(std::string sql) {
  wrap_in_transaction(sql);
  return sql;
}

std::string with_comments_ended(std::string sql) {
  end_comments_at_returns(sql);
  return sql;
}

TEST(VectorDumpTest, DropsOnlyTheTablesOfLibsqlsIndexes) {
  const std::string own =
      "CREATE TABLE t(v); CREATE TABLE t_shadow(v); CREATE TABLE IF NOT EXISTS \"a b_shadow\"(x);"
      "CREATE INDEX IF NOT EXISTS [a b] ON t(libsql_vector_idx(v));"
      "INSERT INTO t VALUES('CREATE TABLE libsql_vector_meta_shadow');";
  std::string sql = own;
  drop_tables_of_vector_indexes(sql);
  EXPECT_EQ(sql, own);
  const std::string dump = own + "CREATE TABLE libsql_vector_meta_shadow(name) -- the end";
  drop_tables_of_vector_indexes(sql = dump);
  EXPECT_EQ(sql, dump +
                     "\n;DROP TABLE IF EXISTS \"libsql_vector_meta_shadow\""
                     "\n;DROP TABLE IF EXISTS \"a b_shadow\"");
}

TEST(WrapInTransactionTest, SeveralStatementsBecomeOneTransaction) {
  EXPECT_EQ(wrapped("CREATE TABLE t(a); INSERT INTO t VALUES(1);\n"),
            "BEGIN;CREATE TABLE t(a); INSERT INTO t VALUES(1);COMMIT;\n");
  EXPECT_EQ(wrapped("SELECT 1; SELECT 2 -- two"), "BEGIN;SELECT 1; SELECT 2 -- two\n;COMMIT;");
  EXPECT_EQ(wrapped("SELECT 1; PRAGMA user_version=3; SELECT 2;"),
            "BEGIN;SELECT 1; PRAGMA user_version=3; SELECT 2;COMMIT;");
}

TEST(WrapInTransactionTest, SettingsThatNeedToBeOutsideStayThere) {
  EXPECT_EQ(
      wrapped("PRAGMA foreign_keys=OFF; SELECT 1; SELECT 2; PRAGMA main.Foreign_Keys=ON;"),
      "PRAGMA foreign_keys=OFF; BEGIN;SELECT 1; SELECT 2;COMMIT; PRAGMA main.Foreign_Keys=ON;");
}

TEST(WrapInTransactionTest, OtherTextsStayAsTheyAre) {
  for (const std::string sql :
       {"", "SELECT 1", "SELECT 1;;", "BEGIN; SELECT 1; SELECT 2; COMMIT;",
        "SELECT 1; SELECT 2; SAVEPOINT a; RELEASE a", "SELECT 1; SELECT 2; VACUUM",
        "SELECT 1; PRAGMA foreign_keys=ON; SELECT 2", "PRAGMA foreign_keys=ON"}) {
    EXPECT_EQ(wrapped(sql), sql);
  }
}

TEST(EndCommentsAtReturnsTest, OnlyCommentsChange) {
  EXPECT_EQ(with_comments_ended("SELECT 1; -- it's one\rSELECT '--\r', \"--\r\", [--\r], `--\r`;\r"
                                "/* --\r */ -- b\r--c"),
            "SELECT 1; -- it's one\nSELECT '--\r', \"--\r\", [--\r], `--\r`;\r"
            "/* --\r */ -- b\n--c");
}

TEST(EndCommentsAtReturnsTest, ALineFeedAnywhereMeansThatLinesEndThere) {
  for (const std::string sql : {"-- a\rSELECT 1\n", "-- a\r\nSELECT 1", "\n-- a\r", "", "-- a"}) {
    EXPECT_EQ(with_comments_ended(sql), sql);
  }
}

TEST(ScriptTest, TextWithoutAStatementOrWithOnlyTheFirstLineOfADumpHasNoContent) {
  for (const char* sql :
       {"", " \n;", "-- a comment", "PRAGMA foreign_keys=OFF;\n", "pragma foreign_keys"})
    EXPECT_TRUE(has_no_content(sql)) << sql;
  for (const char* sql :
       {"PRAGMA foreign_keys=OFF;\nBEGIN;COMMIT;", "PRAGMA user_version=1", "nonsense"})
    EXPECT_FALSE(has_no_content(sql)) << sql;
}

}  // namespace
}  // namespace rqlite::sqlite
