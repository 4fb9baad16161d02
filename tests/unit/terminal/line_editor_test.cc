#include "tools/terminal/line_editor.h"

#include <gtest/gtest.h>

namespace rqlite::terminal {
namespace {

TEST(LineEditorTest, TheCommonStartIsWhatAllWordsShare) {
  EXPECT_EQ((Completions{0, {"orders", "order", "ordinal"}}.common_start()), "ord");
  EXPECT_EQ((Completions{0, {"é", "è"}}.common_start()), "") << "not half of a character";
  EXPECT_EQ((Completions{0, {"one"}}.common_start()), "one");
}

}  // namespace
}  // namespace rqlite::terminal
