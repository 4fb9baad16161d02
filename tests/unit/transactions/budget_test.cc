#include "services/transactions/budget.h"

#include <gtest/gtest.h>

namespace rqlite::transactions {
namespace {

TEST(BudgetTest, LargeSharesLeaveLastQuarterToSmallOnes) {
  Budget budget(32 << 20);
  Budget::Share large(budget);
  EXPECT_FALSE(large.resize((24 << 20) + 1));
  EXPECT_TRUE(large.resize(24 << 20));
  {
    Budget::Share one(budget);
    Budget::Share two(budget);
    EXPECT_FALSE(one.resize(Budget::kSmallBytesMax + 1));
    EXPECT_TRUE(one.resize(Budget::kSmallBytesMax) && two.resize(Budget::kSmallBytesMax));
    EXPECT_FALSE(Budget::Share(budget).resize(1));
    EXPECT_TRUE(large.resize(23 << 20));
  }
  EXPECT_EQ(budget.bytes(), 23 << 20);
}

}  // namespace
}  // namespace rqlite::transactions
