#include "cluster/forwarding/permit_queue.h"

#include <gtest/gtest.h>

#include <vector>

namespace rqlite::forwarding {
namespace {

using namespace std::chrono_literals;

TEST(PermitQueueTest, NumberOfPermitsIsLimited) {
  PermitQueue<int> queue(2);
  EXPECT_TRUE(queue.take());
  EXPECT_TRUE(queue.take());
  EXPECT_FALSE(queue.take());
  EXPECT_EQ(queue.give_back(TimePoint()), std::nullopt);
  EXPECT_TRUE(queue.take());
}

TEST(PermitQueueTest, WaitersAreServedInOrder) {
  PermitQueue<int> queue(1);
  ASSERT_TRUE(queue.take());
  for (const int i : {1, 2, 3}) queue.wait(i, TimePoint(1h));
  for (const int i : {1, 2, 3}) EXPECT_EQ(queue.give_back(TimePoint()), i);
  EXPECT_FALSE(queue.has_waiters());
  EXPECT_FALSE(queue.take());  // the last waiter has it
}

TEST(PermitQueueTest, ExpiredWaiterGetsNoPermit) {
  PermitQueue<int> queue(1);
  ASSERT_TRUE(queue.take());
  queue.wait(1, TimePoint(1s));
  queue.wait(2, TimePoint(3s));
  queue.wait(3, TimePoint(2s));
  EXPECT_EQ(queue.give_back(TimePoint(1s)), 2);
  EXPECT_EQ(queue.take_late(TimePoint(1s)), std::vector{1});
  EXPECT_TRUE(queue.has_waiters());
  EXPECT_EQ(queue.take_late(TimePoint(2s)), std::vector{3});
  EXPECT_FALSE(queue.has_waiters());
}

TEST(PermitQueueTest, AllWaitersCanBeCancelled) {
  PermitQueue<int> queue(0);
  queue.wait(1, TimePoint::max());
  queue.wait(2, TimePoint(1s));
  EXPECT_EQ(queue.take_all(), (std::vector{1, 2}));
  EXPECT_FALSE(queue.has_waiters());
}

}  // namespace
}  // namespace rqlite::forwarding
