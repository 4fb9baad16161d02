#include "services/queue/pacing/backlog.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/status.h"
#include "services/queue/pacing/batcher.h"
#include "services/queue/pacing/execution_cost.h"
#include "services/queue/pacing/pipeline.h"
#include "services/queue/request.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;

// The capacity is 4 requests and 10 MB. The writer needs 0.1 s for 1 MB, which is the first guess
// of ExecutionCost. The queue has just got its first request.
class BacklogTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kMB = 1'000'000;

  BacklogTest() { backlog_.note_start(now_); }

  void accept(std::size_t bytes = 1, int requests = 1) {
    for (int i = 0; i < requests; i++) {
      backlog_.note_accepted(bytes, now_);
      backlog_.push(bytes);
    }
  }
  void put_in_flight(std::size_t bytes) {
    std::vector<Request> requests;
    requests.push_back({pipeline_.added_to() + 1, Bytes(bytes, 'x'), nullptr});
    pipeline_.add(std::move(requests), now_, now_);
    ASSERT_TRUE(pipeline_.next_to_send(now_));
  }
  void deliver(std::uint64_t requests = 1) { backlog_.delivered(requests, false, now_); }
  [[nodiscard]] bool may_grow() const { return backlog_.may_grow(false, now_); }
  [[nodiscard]] bool may_grow_behind_other_writes() const { return backlog_.may_grow(true, now_); }
  // Accepts requests for as long as the backlog may grow, and returns their number.
  int grow() {
    int requests = 0;
    for (; may_grow() && requests < 100'000; requests++) accept();
    return requests;
  }
  // How many requests of 10 kB the pace admits in a second, if each leaves at once.
  int admitted_in_a_second() {
    int requests = 0;
    for (const TimePoint end = now_ + 1s; now_ < end; now_ += Backlog::kAdmitEvery) {
      for (; backlog_.admits(10'000, now_) && requests < 100'000; requests++)
        backlog_.note_accepted(10'000, now_);
    }
    return requests;
  }

  const Batcher::Limits limits_{.capacity = 4, .bytes_max = 10 * kMB};
  TimePoint now_{1h};
  Batcher batcher_{limits_};
  Pipeline pipeline_{{}};
  ExecutionCost cost_;
  Backlog backlog_{batcher_, pipeline_, cost_, limits_};
};

TEST_F(BacklogTest, CapacityCountsRequestsInMemoryAndInTheSpool) {
  batcher_.push({1, "a", nullptr}, now_);
  accept(1, 2);
  EXPECT_TRUE(backlog_.admits(1, now_));
  accept();
  EXPECT_FALSE(backlog_.admits(1, now_));
  backlog_.pop(1);
  EXPECT_TRUE(backlog_.admits(1, now_));
}

TEST_F(BacklogTest, CapacityCountsBytesInMemoryAndInTheSpool) {
  batcher_.push({1, Bytes(kMB, 'x'), nullptr}, now_);
  accept(4 * kMB, 2);
  EXPECT_TRUE(backlog_.has_capacity(kMB));
  EXPECT_FALSE(backlog_.has_capacity(kMB + 1));
  backlog_.pop(4 * kMB);
  EXPECT_TRUE(backlog_.has_capacity(5 * kMB));
  EXPECT_FALSE(backlog_.has_capacity(5 * kMB + 1));
  backlog_.pop(1);  // the placeholder of a lost request
  EXPECT_TRUE(backlog_.has_capacity(9 * kMB));
}

// The pace.

TEST_F(BacklogTest, AdmitsAsFastAsTheWriterExecutesWithATenthOfASecondOfWork) {
  put_in_flight(kMB);
  EXPECT_NEAR(admitted_in_a_second(), 1000, 30);
}

TEST_F(BacklogTest, AdmitsANinthOfThatWithThreeTimesTheWorkWhereverItWaits) {
  put_in_flight(kMB);
  batcher_.push({2, Bytes(kMB, 'x'), nullptr}, now_);
  backlog_.push(kMB);
  EXPECT_NEAR(admitted_in_a_second(), 111, 5);
}

TEST_F(BacklogTest, ClientsCannotSaveUpForABurst) {
  put_in_flight(kMB);
  admitted_in_a_second();
  now_ += 1h;
  EXPECT_NEAR(admitted_in_a_second(), 1000, 30);
}

TEST_F(BacklogTest, HasNoPaceWhileBatchesFail) {
  put_in_flight(3 * kMB);
  backlog_.failed(Code::kUnavailable, now_);
  EXPECT_GT(admitted_in_a_second(), 10'000);
  deliver();
  EXPECT_NEAR(admitted_in_a_second(), 111, 5);
}

TEST_F(BacklogTest, SendsExtraBatchesUpToHalfASecondOfWorkAndFewerWithABacklog) {
  put_in_flight(4 * kMB);
  EXPECT_TRUE(backlog_.may_send_extra(now_));
  backlog_.push(1);
  EXPECT_FALSE(backlog_.may_send_extra(now_));
  backlog_.pop(1);
  put_in_flight(2 * kMB);
  EXPECT_FALSE(backlog_.may_send_extra(now_));
}

// Stalls.

TEST_F(BacklogTest, DoesNotGrowBesideOtherWritesWhileBatchesAreDelivered) {
  accept(1, 4);
  for (int i = 0; i < 10; i++) {
    now_ += 99ms;
    EXPECT_FALSE(may_grow_behind_other_writes()) << i;
    deliver();
  }
}

TEST_F(BacklogTest, GrowsWhileOtherWritesHoldItsBatchesUp) {
  now_ += 100ms;
  EXPECT_TRUE(may_grow_behind_other_writes());
  deliver();
  EXPECT_FALSE(may_grow_behind_other_writes());
}

TEST_F(BacklogTest, DoesNotGrowBecauseItsOwnBatchesAreSlow) {
  now_ += 1h;
  EXPECT_FALSE(may_grow());
}

TEST_F(BacklogTest, IdleTimeIsNoStall) {
  now_ += 1h;
  backlog_.note_start(now_);
  EXPECT_FALSE(may_grow_behind_other_writes());
}

TEST_F(BacklogTest, GrowsWithoutALeaderUntilTheNextDelivery) {
  backlog_.failed(Code::kNoLeader, now_);
  backlog_.failed(Code::kUnavailable, now_);
  EXPECT_TRUE(may_grow());
  EXPECT_EQ(backlog_.last_failure(), Code::kUnavailable);
  deliver();
  EXPECT_FALSE(may_grow());
  EXPECT_EQ(backlog_.last_failure(), Code::kOk);
}

TEST_F(BacklogTest, GrowsOnceBatchesHaveFailedForASecondInARow) {
  const auto fail_after = [this](Nanos time) {
    now_ += time;
    backlog_.failed(Code::kUnavailable, now_);
    return may_grow();
  };
  EXPECT_FALSE(fail_after(1h));
  deliver();
  EXPECT_FALSE(fail_after(2s));
  EXPECT_FALSE(fail_after(999ms));
  EXPECT_TRUE(fail_after(1ms));
}

// After a stall.

TEST_F(BacklogTest, AdmitsOneForEveryTwoThatAreStoredUntilTheExcessIsGone) {
  accept(1, 5);
  deliver(7);
  EXPECT_EQ(grow(), 3);
  deliver(1);
  EXPECT_EQ(grow(), 1);
  deliver(10);
  while (backlog_.requests() > 4) backlog_.pop(1);
  deliver(10);
  EXPECT_EQ(grow(), 0);
}

TEST_F(BacklogTest, TooMuchWorkIsAnExcessOnlyAfterAStall) {
  backlog_.push(3 * kMB);
  deliver(2);
  EXPECT_FALSE(may_grow());
  backlog_.failed(Code::kNoLeader, now_);
  deliver(2);
  deliver(2);
  EXPECT_TRUE(may_grow());
  backlog_.pop(3 * kMB);
  deliver(2);
  EXPECT_FALSE(may_grow());
}

TEST_F(BacklogTest, RequestsOfAnEarlierStartAreAnExcess) {
  accept(1, 4);
  backlog_.delivered(6, /*is_replay=*/true, now_);
  EXPECT_EQ(grow(), 3);
}

TEST_F(BacklogTest, CreditForStoredRequestsIsBounded) {
  accept(1, 5);
  for (int i = 0; i < 100; i++) deliver(1000);
  EXPECT_EQ(grow(), 4096);
}

}  // namespace
}  // namespace rqlite::queue
