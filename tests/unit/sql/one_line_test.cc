#include "common/sql/one_line.h"

#include <gtest/gtest.h>

namespace rqlite::sql {
namespace {

TEST(OneLineTest, TheHistoryKeepsOneLine) {
  EXPECT_EQ(on_one_line("SELECT 1,\n  2 -- two\nFROM t;"), "SELECT 1, 2 FROM t;");
  EXPECT_EQ(on_one_line("SELECT 1 -- one"), "SELECT 1 -- one");
  EXPECT_EQ(on_one_line("SELECT 'a\nb'"), std::nullopt);
}

}  // namespace
}  // namespace rqlite::sql
