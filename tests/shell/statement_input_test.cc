#include "shell/statement_input.h"

#include <gtest/gtest.h>

namespace rqlite::shell {
namespace {

TEST(TypedStatementTest, AWholeLineIsSentAtOnce) {
  TypedStatement statement;
  EXPECT_TRUE(statement.add(" SELECT * FROM foo ", false));
  EXPECT_EQ(statement.text(), "SELECT * FROM foo");
  statement.clear();
  EXPECT_TRUE(statement.add(".tables", true));
  statement.clear();
  EXPECT_FALSE(statement.add("  ", false)) << "there is nothing to send";
}

TEST(TypedStatementTest, UnfinishedStatementContinuesUntilSemicolonOrEmptyLine) {
  TypedStatement statement;
  EXPECT_FALSE(statement.add("SELECT *", false));
  EXPECT_FALSE(statement.add("FROM foo", false));
  EXPECT_TRUE(statement.add("WHERE id = 1;", false));
  EXPECT_EQ(statement.text(), "SELECT *\nFROM foo\nWHERE id = 1;");
  statement.clear();
  EXPECT_FALSE(statement.add("DELETE FROM foo", false));
  EXPECT_TRUE(statement.add("", false));
}

TEST(TypedStatementTest, PastedLinesBelongTogether) {
  TypedStatement statement;
  EXPECT_FALSE(statement.add("SELECT id FROM foo", true));
  EXPECT_FALSE(statement.add("", true));
  EXPECT_TRUE(statement.add("WHERE id = 1;", true));
}

}  // namespace
}  // namespace rqlite::shell
