#include "storage/replica/propose/resources.h"

#include <gtest/gtest.h>

#include <chrono>

namespace rqlite::replica {
namespace {

constexpr std::uint64_t kGiga = 1'000'000'000;
constexpr Resources kUsualNode{.write_timeout = std::chrono::seconds(10),
                               .steps_per_second = kGiga,
                               .memory_bytes = 3 * kGiga,
                               .free_bytes = 100 * kGiga};

TEST(ResourcesTest, BudgetFollowsTimeoutDiskAndMemory) {
  EXPECT_EQ(kUsualNode.budget_for(0), (sqlite::Budget{10 * kGiga, 90 * kGiga, kGiga, 0, 1}));
}

TEST(ResourcesTest, WhatIsUnknownOrSwitchedOffSetsNoLimit) {
  EXPECT_EQ(Resources().budget_for(100), sqlite::Budget());
}

TEST(ResourcesTest, LargerDatabaseAndLargerRequestGetMoreSteps) {
  Resources large = kUsualNode;
  large.database_bytes = 100 * kGiga;
  EXPECT_GT(large.budget_for(0).steps, 1000 * kGiga);
  EXPECT_GT(kUsualNode.budget_for(kGiga).steps, 50 * kGiga);
}

TEST(ResourcesTest, RequestCanAlwaysStoreWhatItCarries) {
  const sqlite::Budget budget =
      Resources{.memory_bytes = 1, .free_bytes = 0}.budget_for(50'000'000);
  EXPECT_GT(budget.disk_bytes, 2 * 50'000'000);
  EXPECT_GT(budget.value_bytes(), 50'000'000);
}

TEST(ResourcesTest, LongestTimeoutDoesNotOverflow) {
  Resources patient = kUsualNode;
  patient.write_timeout = Nanos::max();
  EXPECT_GE(patient.budget_for(0).steps, kGiga * kGiga);
}

TEST(ResourcesTest, BudgetCountsUnusedSpaceOnlyForTheFileThatHasIt) {
  const auto giga_for = [](Resources node) {
    node.free_bytes = 30 * kGiga;
    return node.budget_for(0).disk_bytes / kGiga;
  };
  EXPECT_EQ(giga_for({}), 27U);
  EXPECT_EQ(giga_for({.unsaved_bytes = 10 * kGiga}), 18U);
  EXPECT_EQ(giga_for({.later_wal_bytes = 10 * kGiga}), 36U);
  EXPECT_EQ(giga_for({.later_wal_bytes = 500 * kGiga}), 54U);
  EXPECT_EQ(giga_for({.free_page_bytes = 500 * kGiga}), 54U);
}

TEST(ResourcesTest, MarginIsLeftAfterTheWalHasTakenAllPagesAndTheBudget) {
  for (std::uint64_t database = 0; database <= 16 * kGiga; database += kGiga) {
    for (const std::uint64_t free_pages : {std::uint64_t{0}, database / 2, database}) {
      Resources node = kUsualNode;
      node.database_bytes = database;
      node.free_page_bytes = free_pages;
      // Half-empty pages take their whole count in the WAL, which cannot use free pages.
      const std::uint64_t budget = node.budget_for(0).disk_bytes;
      EXPECT_LE(database - free_pages + budget + budget / 10, node.free_bytes)
          << database << ", " << free_pages;
    }
  }
}

TEST(ResourcesTest, TentativeBudgetLeavesTheWalWhatAVacuumDoesNotNeed) {
  const auto wal_bytes_with = [](std::uint64_t free_bytes, std::uint64_t free_page_bytes) {
    const Resources node{
        .free_bytes = free_bytes, .database_bytes = kGiga, .free_page_bytes = free_page_bytes};
    const std::uint64_t wal = node.wal_bytes_beside(node.tentative_budget(0));
    EXPECT_LE(node.tentative_budget(0) + wal + node.wal_bytes_max(), free_bytes + free_page_bytes);
    EXPECT_EQ(node.wal_bytes_beside(node.budget_for(0).disk_bytes), node.wal_bytes_max());
    return wal;
  };
  for (const std::uint64_t free_page_bytes : {std::uint64_t{0}, kGiga / 2}) {
    EXPECT_EQ(wal_bytes_with(2 * kGiga, free_page_bytes), 2 * kGiga / 32);
    const std::uint64_t wal = wal_bytes_with(5 * kGiga, free_page_bytes);
    EXPECT_GT(wal, kGiga / 100 * 99);
    EXPECT_FALSE(
        (Resources{.free_bytes = 5 * kGiga - wal, .database_bytes = kGiga}.is_space_low()));
  }
}

TEST(ResourcesTest, WalHasAnEighthOfMemoryAndDiskAndLessWhileSpaceIsShort) {
  const auto share = [](std::uint64_t memory_bytes, std::uint64_t free_bytes, bool blocks = false) {
    return Resources{
        .memory_bytes = memory_bytes, .free_bytes = free_bytes, .database_bytes = kGiga / 8}
        .wal_share(blocks);
  };
  EXPECT_EQ(share(100 * kGiga, 100 * kGiga), 512U << 20);
  EXPECT_EQ(share(kGiga, 100 * kGiga), kGiga / 8);
  EXPECT_EQ(share(100 * kGiga, kGiga), kGiga / 8);
  EXPECT_LT(share(100 * kGiga, kGiga / 5 * 4), kGiga / 64);
  EXPECT_EQ(share(100 * kGiga, kGiga / 5 * 4, /*blocks=*/true), kGiga / 10);
}

TEST(ResourcesTest, SpaceIsShortUnlessAllPagesFitBesideTheBudget) {
  Resources node = kUsualNode;
  node.database_bytes = 16 * kGiga;
  EXPECT_FALSE(node.is_short_of_space());
  EXPECT_EQ(node.budget_for(0).disk_bytes, 84 * kGiga / 10 * 9);
  EXPECT_EQ(node.budget_for(0).rewritten_bytes, 0U);
  EXPECT_EQ(node.budget_for(0).database_bytes, 16 * kGiga);
  node.database_bytes = 17 * kGiga;
  EXPECT_EQ(node.budget_for(0).rewritten_bytes, 17 * kGiga);
  EXPECT_TRUE(node.is_short_of_space());
  EXPECT_FALSE(node.is_disk_full());
}

TEST(ResourcesTest, DiskIsFullWhenRowsWouldTakeTheReserve) {
  constexpr std::uint64_t kMebi = 1 << 20;
  EXPECT_FALSE(Resources().is_disk_full());
  EXPECT_FALSE((Resources{.free_bytes = 17 * kMebi}).is_disk_full());
  EXPECT_TRUE((Resources{.free_bytes = 15 * kMebi}).is_disk_full());
  EXPECT_TRUE((Resources{.free_bytes = 17 * kMebi, .unsaved_bytes = 2 * kMebi}).is_disk_full());
  EXPECT_FALSE((Resources{.free_bytes = 15 * kMebi, .free_page_bytes = 2 * kMebi}).is_disk_full());
  EXPECT_FALSE((Resources{.free_bytes = 9 * kMebi, .later_wal_bytes = 20 * kMebi}).is_disk_full());
  EXPECT_TRUE((Resources{.free_bytes = kMebi, .later_wal_bytes = 20 * kMebi}).is_disk_full());
  EXPECT_TRUE((Resources{.free_bytes = kMebi, .free_page_bytes = kGiga}).is_disk_full());
  EXPECT_TRUE((Resources{.free_bytes = kGiga / 10, .database_bytes = 10 * kGiga}).is_disk_full());
}

TEST(ResourcesTest, EntriesOfAQueueShrinkAsTheReserveComesNear) {
  EXPECT_GT(kUsualNode.batch_bytes_max(), kGiga);
  EXPECT_EQ((Resources{.free_bytes = 48 << 20}).batch_bytes_max(), 1U << 20);
  EXPECT_EQ((Resources{.free_bytes = 16 << 20}).batch_bytes_max(), 64U << 10);
}

}  // namespace
}  // namespace rqlite::replica
