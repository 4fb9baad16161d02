#include "transactions/rowid_allocator.h"

#include <gtest/gtest.h>

#include <optional>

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
  EXPECT_EQ(Share(allocator).choose("t", 5), 5);
  allocator.tidy({});
  EXPECT_EQ(older->choose("t", 5), 6);
  older.reset();
  EXPECT_EQ(Share(allocator).choose("t", 5), 5);
  EXPECT_FALSE(allocator.tidy({}));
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
