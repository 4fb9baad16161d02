#include "tools/shell/words.h"

#include <gtest/gtest.h>

namespace rqlite::shell {
namespace {

TEST(WordsTest, QuotesKeepBlanks) {
  std::string_view text = "  'my file.csv'\t\"it's\" table ";
  EXPECT_EQ(take_word(text), "my file.csv");
  EXPECT_EQ(take_word(text), "it's");
  EXPECT_EQ(take_word(text), "table");
  EXPECT_EQ(take_word(text), std::nullopt);
}

TEST(WordsTest, ASingleNameMayHaveBlanksWithoutQuotes) {
  EXPECT_EQ(single_name("my file.db"), "my file.db");
  EXPECT_EQ(single_name("'my file.db' "), "my file.db");
  EXPECT_EQ(single_name("'a' b"), "'a' b");
  EXPECT_EQ(single_name("''"), "");
}

}  // namespace
}  // namespace rqlite::shell
