#include "common/json/mistakes.h"

#include <gtest/gtest.h>

namespace rqlite {
namespace {

TEST(MistakesTest, SuccessIsNoMistake) {
  Mistakes mistakes;
  EXPECT_TRUE(mistakes.add("file", Status()));
  EXPECT_TRUE(mistakes.status().ok());
}

TEST(MistakesTest, EachMistakeKeepsItsOwnLineAndAllItsPlaces) {
  Mistakes mistakes;
  EXPECT_FALSE(mistakes.add(invalid("one")));
  EXPECT_FALSE(mistakes.add("sub", invalid("two\nthree")));
  EXPECT_EQ(mistakes_in("file", mistakes.status()),
            invalid("file: one\nfile: sub: two\nfile: sub: three"));
}

}  // namespace
}  // namespace rqlite
