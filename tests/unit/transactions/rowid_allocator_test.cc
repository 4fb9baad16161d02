#include "services/transactions/rowid_allocator.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/random.h"
#include "fakes/seeds.h"

namespace rqlite::transactions {
namespace {

using namespace std::chrono_literals;
using Share = RowidAllocator::Share;

TEST(RowidAllocatorTest, OpenTransactionsGetDifferentIdsInEachTable) {
  RowidAllocator allocator;
  Share one(allocator);
  Share two(allocator);
  EXPECT_EQ(one.choose("t", 5), 5);
  EXPECT_EQ(two.choose("t", 5), 6);
  EXPECT_EQ(one.choose("t", 6), 7);
  EXPECT_EQ(two.choose("t", 7), 8);
  EXPECT_EQ(two.choose("u", 1), 1);
}

TEST(RowidAllocatorTest, IdsOfEndedTransactionStayTakenOnlyForOlderViews) {
  RowidAllocator allocator;
  std::optional<Share> older(std::in_place, allocator);
  for (const std::int64_t own : {5, 6, 9}) {
    Share committed(allocator);
    EXPECT_EQ(committed.choose("t", own), own);
    committed.keep();
  }
  allocator.tidy({});
  EXPECT_EQ(older->choose("t", 5), 10);
  older.reset();
  EXPECT_EQ(Share(allocator).choose("t", 5), 5);
  EXPECT_FALSE(allocator.tidy({}));
}

TEST(RowidAllocatorTest, UncommittedIdsMoveNobodyElses) {
  constexpr std::int64_t kLarge = std::int64_t{1} << 62;
  RowidAllocator allocator;
  Share other(allocator);
  Share large(allocator);
  EXPECT_EQ(large.choose("t", kLarge), kLarge);
  {
    Share rolled_back(allocator);
    for (std::int64_t own = 1; own < 1000; own++) ASSERT_EQ(rolled_back.choose("t", own), own);
  }
  EXPECT_EQ(other.choose("t", 1), 1);
  // After a rollback to a savepoint.
  EXPECT_EQ(large.choose("t", 1), 2);
}

TEST(RowidAllocatorTest, RandomOpenTransactionsNeverShareAnId) {
  for (const std::uint64_t seed : seeds(50)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    RowidAllocator allocator;
    if (random.chance(0.3)) allocator.note_taken("t", {});
    struct Open {
      std::optional<Share> share;
      std::int64_t seen = 0;  // the largest id of its view
      std::vector<std::int64_t> rows;
    };
    std::array<Open, 5> all;
    std::set<std::int64_t> used = {0};  // by open and committed transactions
    std::int64_t committed = 0;
    for (int step = 0; step < 500; step++) {
      auto& [share, seen, rows] = all[random.below(all.size())];
      if (!share) {
        share.emplace(allocator);
        seen = committed;
      } else if (random.chance(0.7)) {
        const std::int64_t own = (rows.empty() ? seen : rows.back()) + 1;
        rows.push_back(share->choose("t", own));
        ASSERT_GE(rows.back(), own);
        ASSERT_TRUE(used.insert(rows.back()).second);
      } else {
        if (!rows.empty() && random.chance(0.7)) {
          share->keep();
          committed = std::max(committed, rows.back());
          rows.clear();
        }
        for (const std::int64_t row : std::exchange(rows, {})) used.erase(row);
        share.reset();
      }
      if (random.chance(0.1)) allocator.tidy({});
    }
  }
}

TEST(RowidAllocatorTest, RoomGrowsWithConflictsAndShrinksInQuietMinutes) {
  RowidAllocator allocator;
  TimePoint now;
  for (const std::int64_t room : {16, 64, 256, 1024, 1024}) {
    now += 1s;
    allocator.note_taken("t", now);
    allocator.note_taken("t", now);
    EXPECT_EQ(Share(allocator).choose("t", 1), 1 + room);
  }
  for (const std::int64_t room : {256, 64, 16, 0}) {
    now += 1min;
    allocator.tidy(now);
    EXPECT_EQ(Share(allocator).choose("t", 1), 1 + room);
  }
}

TEST(RowidAllocatorTest, IdsNearLargestOneAreLeftToSqlite) {
  RowidAllocator allocator;
  allocator.note_taken("t", {});
  EXPECT_EQ(Share(allocator).choose("t", INT64_MAX), INT64_MAX);
}

}  // namespace
}  // namespace rqlite::transactions
