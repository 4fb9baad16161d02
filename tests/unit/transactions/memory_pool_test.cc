#include "services/transactions/memory_pool.h"

#include <gtest/gtest.h>

namespace rqlite::transactions {
namespace {

TEST(MemoryPoolTest, LargeSharesLeaveLastQuarterToSmallOnes) {
  MemoryPool pool(32 << 20);
  MemoryPool::Share large(pool);
  EXPECT_FALSE(large.resize((24 << 20) + 1));
  EXPECT_TRUE(large.resize(24 << 20));
  {
    MemoryPool::Share one(pool);
    MemoryPool::Share two(pool);
    EXPECT_FALSE(one.resize(MemoryPool::kSmallBytesMax + 1));
    EXPECT_TRUE(one.resize(MemoryPool::kSmallBytesMax) && two.resize(MemoryPool::kSmallBytesMax));
    EXPECT_FALSE(MemoryPool::Share(pool).resize(1));
    EXPECT_TRUE(large.resize(23 << 20));
  }
  EXPECT_EQ(pool.bytes(), 23 << 20);
}

}  // namespace
}  // namespace rqlite::transactions
