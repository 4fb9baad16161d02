#include "storage/command/release.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rqlite::command {
namespace {

using testing::HasSubstr;

TEST(ReleaseTest, IsReadAsItWasWritten) {
  const Release release{7, 5, "3.55.0 of 2026-06-01"};
  EXPECT_EQ(to_text(release), "7 5 3.55.0 of 2026-06-01");
  EXPECT_EQ(release_of(to_text(release)), release);
  for (const char* text :
       {"", "7", "7 5", "7  3.55.0", "x 5 3.55.0", "-7 5 3.55.0", "7 99999999999 3"}) {
    EXPECT_EQ(release_of(text), std::nullopt) << text;
  }
}

TEST(ReleaseTest, ANodeNeedsTheLevelOfTheCluster) {
  const Release own{13, 12, "3.55.0"};
  EXPECT_TRUE(check_release({12, 12, "3.55.0"}, own).ok());
  EXPECT_TRUE(check_release({19, 1, "3.55.0"}, own).ok());
  EXPECT_THAT(check_release({11, 11, "3.55.0"}, own).text(),
              HasSubstr("has level 12, and the other node's release supports 11"));
}

TEST(ReleaseTest, AReleaseBeforeThePreviousOneIsRefusedAtAnyLevel) {
  const Release own{.level = 5};
  EXPECT_THAT(check_release({kLevelServed - 1, 5, {}}, own).text(), HasSubstr("or stop all nodes"));
  EXPECT_TRUE(check_release({kLevelServed, 5, {}}, own).ok());
}

TEST(ReleaseTest, NodesAtOneLevelNeedTheSameSqlite) {
  const Release own{13, 12, "3.55.0"};
  EXPECT_THAT(check_release({13, 12, "3.40.1"}, own).text(),
              HasSubstr("runs SQLite 3.55.0, and the other node 3.40.1"));
  // A node at a lower or higher level changes to the other SQLite at the same entry.
  EXPECT_TRUE(check_release({13, 11, "3.40.1"}, own).ok());
  EXPECT_TRUE(check_release({13, 13, "3.60.0"}, own).ok());
}

}  // namespace
}  // namespace rqlite::command
