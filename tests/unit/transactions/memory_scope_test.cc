#include "services/transactions/memory_scope.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

#include <functional>
#include <optional>
#include <thread>

namespace rqlite::transactions {
namespace {

bool gets_value(int bytes) {
  void* const value = sqlite3_malloc(bytes);
  sqlite3_free(value);
  return value != nullptr;
}

TEST(MemoryScopeTest, EarliestBranchWaitsForNoLaterOneInEitherBudget) {
  constexpr int kBytes = 3 << 20;
  MemoryBudget values(4 << 20);
  const MemoryPool pool(8 << 20);
  const std::function<bool()> gives_up = [] { return true; };
  MemoryScope first(&values, pool, gives_up);
  ASSERT_TRUE(first.keep(kBytes));

  // A scope guards the thread that has created it.
  std::optional<MemoryScope> second;
  std::thread([&] {
    second.emplace(&values, pool, gives_up);
    EXPECT_TRUE(gets_value(kBytes));
  }).join();

  EXPECT_TRUE(gets_value(kBytes));
  EXPECT_FALSE(second->keep(kBytes));
}

}  // namespace
}  // namespace rqlite::transactions
