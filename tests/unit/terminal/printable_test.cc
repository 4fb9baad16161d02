#include "tools/terminal/printable.h"

#include <gtest/gtest.h>

#include <clocale>

namespace rqlite::terminal {
namespace {

TEST(PrintableTest, TextStaysAndCommandsAreEscaped) {
  EXPECT_EQ(printable("Zürich\t€\n"), "Zürich\t€\n");
  EXPECT_EQ(printable("\033]0;title\a\r"), "\\x1b]0;title\\x07\\x0d");
  EXPECT_EQ(printable("\u009b31m\x7f"), "\\x9b31m\\x7f");
  EXPECT_EQ(printable("\x9b"), "\\x9b");
  EXPECT_EQ(printable("\u202eabc"), "\\u202eabc");
  EXPECT_TRUE(is_printable("Zürich\n"));
  EXPECT_FALSE(is_printable("\033"));
}

TEST(PrintableTest, WidthIsThatOfTheTerminal) {
  ASSERT_NE(std::setlocale(LC_CTYPE, "C.UTF-8"), nullptr);
  EXPECT_EQ(columns_of("Zürich"), 6u);
  EXPECT_EQ(columns_of("東京"), 4u);
  EXPECT_EQ(columns_of("e\u0301"), 1u);
  EXPECT_EQ(characters_in("東京"), 2u);
}

}  // namespace
}  // namespace rqlite::terminal
