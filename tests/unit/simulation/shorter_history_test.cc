#include "simulation/shorter_history.h"

#include <gtest/gtest.h>

namespace rqlite::simulation {
namespace {

TEST(ShorterHistoryTest, StepsAreWrittenAsRanges) {
  EXPECT_EQ(to_text({}), "");
  EXPECT_EQ(to_text({3}), "3");
  EXPECT_EQ(to_text({0, 1, 2, 5, 7, 8}), "0-2,5,7-8");
  EXPECT_EQ(left_out_of("0-2,5,7-8"), (LeftOut{0, 1, 2, 5, 7, 8}));
  EXPECT_EQ(left_out_of(""), LeftOut());
  for (const char* wrong : {"x", "1-", "-", "1,,2", "1-2-3", "1 2"}) {
    EXPECT_FALSE(left_out_of(wrong).has_value()) << wrong;
  }
}

TEST(ShorterHistoryTest, OnlyStepsThatMatterAreLeft) {
  const auto needs_two = [](const LeftOut& left_out) {
    return !left_out.contains(17) && !left_out.contains(81);
  };
  const LeftOut found = shorten(100, 1000, needs_two);
  EXPECT_EQ(found.size(), 98u);
  EXPECT_TRUE(needs_two(found));
}

TEST(ShorterHistoryTest, NumberOfHistoriesIsLimited) {
  int runs = 0;
  const LeftOut found = shorten(64, 5, [&runs](const LeftOut& left_out) {
    runs++;
    return !left_out.contains(0);
  });
  EXPECT_EQ(runs, 5);
  EXPECT_EQ(to_text(found), "16-63");
}

}  // namespace
}  // namespace rqlite::simulation
