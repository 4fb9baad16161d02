#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <thread>

#include "queue/queue_fixture.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

constexpr const char* kInDoubt =
    "a failed: the outcome is unknown: the node stopped while the write was on its way";
constexpr const char* kNotStored = "b failed: the node stopped before it was stored";

TEST_F(WriteQueueTest, DrainSendsWaitingRequestsAndRefusesNewOnes) {
  push("a");
  std::thread answering([&] {
    Sent sent = target_.take();
    EXPECT_EQ(sent.names(), "a");
    sent.apply();
  });
  const WriteQueue::Left left = queue_->drain(10s);
  answering.join();
  EXPECT_EQ(left, left_behind(0, 0, /*persisted=*/1));
  EXPECT_EQ(push_now(*queue_, encode_request("b")).status(),
            Status(Code::kUnavailable, "shutting down"));
  push_when_room("c", 30s);
  EXPECT_THAT(told_.lines(), ElementsAre("c refused: shutting down"));
}

TEST_F(FullWriteQueueTest, DrainRefusesRequestsWaitingForSpace) {
  push_when_room("a", 30s);
  queue_->refuse_new();
  std::thread answering([&] {
    flight_->apply();
    target_.take().apply();
  });
  EXPECT_EQ(queue_->drain(10s), left_behind(0, 0, /*persisted=*/7));
  answering.join();
  EXPECT_THAT(told_.lines(), ElementsAre("a refused: shutting down"));
}

TEST_F(FullWriteQueueTest, DrainReportsRemainingRequestsAtTimeout) {
  std::thread waiting([&] {
    const WriteQueue::Left left = queue_->drain(10s);
    EXPECT_EQ(left, left_behind(3, 4));
  });
  clock_.await_sleeper(clock_.now() + 10s);
  clock_.advance(10s);
  waiting.join();
  flight_->apply();
}

TEST_F(FullWriteQueueTest, RequestsAppliedDuringDrainAreNotReported) {
  flight_->apply();
  Sent second = target_.take();
  std::thread waiting([&] {
    const WriteQueue::Left left = queue_->drain(10s);
    EXPECT_EQ(left, left_behind(4, 0, /*persisted=*/3));
  });
  clock_.await_sleeper(clock_.now() + 10s);
  clock_.advance(10s);
  waiting.join();
  second.apply();
}

TEST_F(FullWriteQueueTest, DrainWithoutPatienceDoesNotWait) {
  EXPECT_EQ(queue_->drain(0s), left_behind(3, 4));
  flight_->apply();
}

// The target may be closed by then.
TEST_F(FullWriteQueueTest, NothingIsSentOnceTheQueueWasDrained) {
  queue_->drain(0s);
  flight_->apply();
  EXPECT_FALSE(target_.try_take().has_value());
}

TEST_F(FullWriteQueueTest, NothingIsSentAgainOnceTheQueueWasDrained) {
  queue_->drain(0s);
  flight_->fail(Code::kNoLeader);
  clock_.advance(1s);
  queue_.reset();
  EXPECT_FALSE(target_.try_take().has_value());
}

// A client that resends a request which may be stored, may store it twice.

TEST_F(WriteQueueTest, DestructorReportsWhetherRequestsMayBeStored) {
  push_and_wait("a");
  Sent sent = target_.take();
  push_and_wait("b");
  queue_.reset();
  EXPECT_THAT(told_.lines(), ElementsAre(kInDoubt, kNotStored));
}

TEST_F(WriteQueueTest, RefusedRetryOfUnknownAttemptIsInDoubt) {
  push_and_wait("a");
  target_.take().fail(Code::kUnknown);
  clock_.advance(1s);
  target_.take().fail(Code::kNoLeader);
  push_and_wait("b");
  EXPECT_EQ(queue_->drain(0s), left_behind(1, 1));
  EXPECT_THAT(told_.lines(), ElementsAre(kInDoubt, kNotStored));
}

TEST_F(WriteQueueTest, RequestRefusedByAllAttemptsIsNotStored) {
  push_and_wait("b");
  target_.take().fail(Code::kNoLeader);
  clock_.advance(1s);
  target_.take().fail(Code::kNotLeader);
  EXPECT_EQ(queue_->drain(0s), left_behind(0, 1));
  EXPECT_THAT(told_.lines(), ElementsAre(kNotStored));
}

TEST_F(WriteQueueTest, DrainOfUnusedQueueReportsNothing) {
  EXPECT_EQ(queue_->drain(10s), left_behind(0, 0));
}

TEST_F(FullWriteQueueTest, DrainUnregistersListener) {
  queue_->drain(0s);
  EXPECT_EQ(target_.listener(), nullptr);
  flight_->apply();
}

TEST_F(WriteQueueTest, DestructorUnregistersListener) {
  EXPECT_NE(target_.listener(), nullptr);
  queue_.reset();
  EXPECT_EQ(target_.listener(), nullptr);
}

}  // namespace
}  // namespace rqlite::queue
