#include "tools/terminal/progress_bar.h"

#include <gtest/gtest.h>

namespace rqlite::terminal {
namespace {

TEST(ProgressBarTest, ShowsThePartOrTheAmount) {
  EXPECT_EQ(progress_text("import", 0, 100), "import [                    ]   0 %  0 B");
  EXPECT_EQ(progress_text("import", 50, 200), "import [#####               ]  25 %  50 B");
  EXPECT_EQ(progress_text("import", 300, 200), "import [####################] 100 %  300 B");
  EXPECT_EQ(progress_text("receiving", 20'000'000, 0), "receiving  20 MB");
}

}  // namespace
}  // namespace rqlite::terminal
