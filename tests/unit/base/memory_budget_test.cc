#include "common/base/memory_budget.h"

#include <gtest/gtest.h>

#include <memory>
#include <thread>
#include <vector>

namespace rqlite {
namespace {

using Share = MemoryBudget::Share;

bool never() { return false; }

TEST(MemoryBudgetTest, SharesFitUpToTheLimit) {
  MemoryBudget budget(100);
  Share first(budget);
  Share second(budget);
  EXPECT_TRUE(first.try_hold(60));
  EXPECT_TRUE(second.try_hold(40));
  EXPECT_FALSE(second.try_hold(41));
  EXPECT_TRUE(second.try_hold(10));
  EXPECT_EQ(budget.report().bytes, 100u);
  EXPECT_EQ(budget.report().refusals, 1u);
  first.release();
  EXPECT_EQ(budget.report().bytes, 40u);
}

TEST(MemoryBudgetTest, ALoneShareMayExceedTheLimit) {
  MemoryBudget budget(100);
  {
    Share lone(budget);
    EXPECT_TRUE(lone.try_hold(500));
    EXPECT_TRUE(lone.wait_to_hold(600, never));
    EXPECT_FALSE(Share(budget).try_hold(1));
  }
  EXPECT_EQ(budget.report().bytes, 0u);
  EXPECT_EQ(budget.report().waits, 0u);
}

TEST(MemoryBudgetTest, SmallBodiesFitUpToTheirOwnLimit) {
  MemoryBudget budget(100'000);
  Share first(budget);
  Share second(budget);
  EXPECT_TRUE(first.try_hold_body(60'000));
  EXPECT_TRUE(second.try_hold_body(10'000));
  EXPECT_TRUE(second.try_hold_body(40'000));
  EXPECT_FALSE(second.try_hold_body(40'001));
  EXPECT_EQ(budget.report().refusals, 1U);
  first.release();
  EXPECT_EQ(budget.report().small_bytes, 40'000U);
}

TEST(MemoryBudgetTest, SmallBodiesAndLargeWorkDoNotShutEachOtherOut) {
  MemoryBudget budget(100'000);
  Share small(budget);
  ASSERT_TRUE(small.try_hold_body(50'000));
  Share large(budget);
  EXPECT_TRUE(large.try_hold_body(1'000'000));
  EXPECT_TRUE(Share(budget).try_hold_body(50'000));
}

TEST(MemoryBudgetTest, LoneSmallBodyMayExceedTheLimitAndATinyOneAlwaysFits) {
  MemoryBudget budget(100);
  Share lone(budget);
  EXPECT_TRUE(lone.try_hold_body(50'000));
  EXPECT_FALSE(Share(budget).try_hold_body(MemoryBudget::kCountedBodyBytes));
  EXPECT_TRUE(Share(budget).try_hold_body(MemoryBudget::kCountedBodyBytes - 1));
}

TEST(MemoryBudgetTest, BodyThatGrowsLargeNoLongerCountsAsSmall) {
  MemoryBudget budget(1'000'000);
  Share body(budget);
  ASSERT_TRUE(body.try_hold_body(MemoryBudget::kSmallBodyBytesMax));
  EXPECT_EQ(budget.report().bytes, 0U);
  ASSERT_TRUE(body.try_hold_body(300'000));
  EXPECT_EQ(budget.report().bytes, 300'000U);
  EXPECT_EQ(budget.report().small_bytes, 0U);
}

TEST(MemoryBudgetTest, AShareWaitsUntilAnotherIsReleased) {
  MemoryBudget budget(100);
  Share other(budget);
  ASSERT_TRUE(other.wait_to_hold(80, never));
  Share share(budget);
  EXPECT_TRUE(share.wait_to_hold(50, [&] {
    other.release();
    return false;
  }));
  EXPECT_EQ(budget.report().bytes, 50u);
  EXPECT_EQ(budget.report().waits, 1u);
}

TEST(MemoryBudgetTest, AShareThatGivesUpKeepsWhatItHad) {
  MemoryBudget budget(100);
  Share other(budget);
  ASSERT_TRUE(other.wait_to_hold(80, never));
  Share share(budget);
  share.hold(10);
  EXPECT_FALSE(share.wait_to_hold(50, [] { return true; }));
  EXPECT_EQ(budget.report().bytes, 90u);
}

// The body of a request is released only after its read.
TEST(MemoryBudgetTest, AShareDoesNotWaitForThoseThatCannotWait) {
  MemoryBudget budget(100);
  Share body(budget);
  ASSERT_TRUE(body.try_hold(80));
  EXPECT_TRUE(Share(budget).wait_to_hold(50, [] { return true; }));
}

TEST(MemoryBudgetTest, SharesThatAllNeedMoreGoOnOneAtATime) {
  MemoryBudget budget(100);
  std::vector<std::unique_ptr<Share>> shares;
  for (int i = 0; i < 4; i++) shares.emplace_back(std::make_unique<Share>(budget))->hold(25);
  std::vector<std::thread> threads;
  for (const auto& share : shares) {
    threads.emplace_back([&budget, &share] {
      EXPECT_TRUE(share->wait_to_hold(200, never));
      EXPECT_LE(budget.report().bytes, 275u);
      share->release();
    });
  }
  for (std::thread& each : threads) each.join();
  EXPECT_EQ(budget.report().bytes, 0u);
}

TEST(MemoryBudgetTest, LaterSharesThatFitPassOneThatWaitsButDoNotDelayIt) {
  MemoryBudget budget(100);
  Share running(budget);
  ASSERT_TRUE(running.wait_to_hold(30, never));
  Share large(budget);
  Share later(budget);
  EXPECT_TRUE(large.wait_to_hold(90, [&] {
    EXPECT_TRUE(later.wait_to_hold(30, [] { return true; }));
    EXPECT_FALSE(Share(budget).wait_to_hold(50, [] { return true; }));
    running.release();
    return false;
  }));
  EXPECT_EQ(budget.report().bytes, 120U);
}

TEST(MemoryBudgetTest, AShareThatGivesUpLeavesTheLine) {
  MemoryBudget budget(100);
  Share running(budget);
  ASSERT_TRUE(running.wait_to_hold(30, never));
  Share large(budget);
  ASSERT_FALSE(large.wait_to_hold(90, [] { return true; }));
  EXPECT_TRUE(Share(budget).wait_to_hold(30, [] { return true; }));
}

TEST(MemoryBudgetTest, ResultsLeaveAnEighthToRequests) {
  MemoryBudget budget(80);
  Share read(budget);
  Share response(budget);
  ASSERT_TRUE(read.wait_to_hold(500, never));
  response.hold(500);
  Share first(budget);
  Share second(budget);
  EXPECT_TRUE(first.try_hold(6));
  EXPECT_FALSE(second.try_hold(5));
  first.release();
  EXPECT_TRUE(second.try_hold(10));
}

TEST(MemoryBudgetTest, ARequestIsAloneBesideItsOwnShare) {
  MemoryBudget budget(100);
  Share body(budget);
  ASSERT_TRUE(body.try_hold(60));
  EXPECT_TRUE(Share(budget).try_hold(500, 60));
  Share other(budget);
  other.hold(1);
  EXPECT_FALSE(Share(budget).try_hold(500, 60));
}

}  // namespace
}  // namespace rqlite
