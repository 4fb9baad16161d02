#include "common/base/memory_limit.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

namespace rqlite {
namespace {

TEST(MemoryLimitTest, IsAtMostEachResourceLimit) {
#if defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
  GTEST_SKIP() << "a sanitizer reserves terabytes, and cannot allocate under a limit";
#endif
#endif
  const std::uint64_t before = memory_limit();
  ASSERT_GT(before, 0u);
  for (const auto resource : {RLIMIT_DATA, RLIMIT_AS}) {
    rlimit original{};
    ASSERT_EQ(getrlimit(resource, &original), 0);
    const rlimit lower{before - 4096, original.rlim_max};
    ASSERT_EQ(setrlimit(resource, &lower), 0);
    const std::uint64_t limited = memory_limit();
    EXPECT_TRUE(memory_limit_counts_untouched());
    EXPECT_LT(allocatable_bytes(), limited);
    EXPECT_LT(spare_memory_bytes(), limited - kMemoryReserveBytes);
    ASSERT_EQ(setrlimit(resource, &original), 0);
    EXPECT_EQ(limited, before - 4096);
  }
}

}  // namespace
}  // namespace rqlite
