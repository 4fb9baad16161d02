// The rules of pacing, one by one. paced_node_test.cc has what they do together.
#include "services/queue/pacing.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/base/clock.h"
#include "common/base/status.h"
#include "storage/replica/write.h"

namespace rqlite::queue::pacing {
namespace {

using namespace std::chrono_literals;
using Reason = Admission::Reason;

// The capacity is 4 requests and 10 MB. The writer needs 0.1 s for 1 MB. The queue has just got its
// first request.
class PacingRulesTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kMB = 1'000'000;

  [[nodiscard]] Admission ask(std::size_t bytes = 1) const {
    return admit(queue_, writer_, {bytes}, now_);
  }
  [[nodiscard]] Reason reason(std::size_t bytes = 1) const { return ask(bytes).reason; }
  void fill() { queue_.backlog = {4, 4}; }
  void deliver(const Delivery& delivery = {{1}}) {
    queue_.account = after_delivery(queue_, delivery, now_);
  }
  void fail(Code why) { queue_.account = after_failure(queue_.account, why, now_); }
  // Accepts requests for as long as they are admitted, and returns their number. Each leaves at
  // once.
  int accept_all(std::size_t bytes = 1) {
    int requests = 0;
    for (; ask(bytes).is_now() && requests < 100'000; requests++)
      queue_.account = after_admission(queue_, ask(bytes), now_);
    return requests;
  }
  // The same for requests of 10 kB, during a second.
  int admitted_in_a_second() {
    int requests = 0;
    for (const TimePoint end = now_ + 1s; now_ < end; now_ += 5ms) requests += accept_all(10'000);
    return requests;
  }
  [[nodiscard]] bool has_slot() const { return next_slot(queue_, writer_).has_value(); }
  // How long the next batch waits; an hour for ever.
  [[nodiscard]] Nanos batch_waits() const {
    const std::optional<Slot> batch = next_batch(queue_, writer_);
    return batch ? batch->from - now_ : 1h;
  }

  TimePoint now_{1h};
  QueueState queue_{.waiting_limits = {.capacity = 4, .bytes_max = 10 * kMB},
                    .in_flight_limits = {.batches = 3, .bytes = 30'000, .statements = 100},
                    .account = {.delivered_at = now_},
                    .may_spool = true,
                    .seconds_per_byte = 1e-7,
                    .usual_seconds_per_byte = 1e-7};
  replica::WriterLoad writer_;
};

TEST_F(PacingRulesTest, CapacityCountsRequestsInMemoryAndInTheSpool) {
  queue_.in_batcher = {1, 1};
  queue_.backlog = {2, 2};
  EXPECT_EQ(reason(), Reason::kWithinPace);
  queue_.backlog = {3, 3};
  EXPECT_EQ(reason(), Reason::kBeyondCapacity);
}

TEST_F(PacingRulesTest, CapacityCountsBytesInMemoryAndInTheSpool) {
  queue_.in_batcher = {1, kMB};
  queue_.backlog = {2, 8 * kMB};
  EXPECT_TRUE(has_capacity(queue_, kMB));
  EXPECT_FALSE(has_capacity(queue_, kMB + 1));
  EXPECT_EQ(reason(10 * kMB), Reason::kBeyondCapacity);
  EXPECT_EQ(reason(10 * kMB + 1), Reason::kTooLarge);
}

TEST_F(PacingRulesTest, RequestWaitsForTheSpoolEvenInAnOutage) {
  fail(Code::kNoLeader);
  EXPECT_EQ(admit(queue_, writer_, {.bytes = 1, .fits_spool = false}, now_).reason,
            Reason::kSpoolIsFull);
  fill();
  queue_.may_spool = false;
  EXPECT_EQ(reason(), Reason::kBeyondCapacity);
}

// The pace.

TEST_F(PacingRulesTest, AdmitsAsFastAsTheWriterExecutesWithATenthOfASecondOfWork) {
  queue_.in_flight.unexecuted_bytes = kMB;
  EXPECT_NEAR(admitted_in_a_second(), 1000, 30);
}

TEST_F(PacingRulesTest, AdmitsANinthOfThatWithThreeTimesTheWorkWhereverItWaits) {
  queue_.in_flight.unexecuted_bytes = kMB;
  queue_.in_batcher = queue_.backlog = {1, kMB};
  EXPECT_NEAR(admitted_in_a_second(), 111, 5);
  EXPECT_EQ(ask(kMB).ask_at, now_ + 5ms);
}

TEST_F(PacingRulesTest, ClientsCannotSaveUpForABurst) {
  queue_.in_flight.unexecuted_bytes = kMB;
  admitted_in_a_second();
  now_ += 1h;
  EXPECT_NEAR(admitted_in_a_second(), 1000, 30);
}

TEST_F(PacingRulesTest, OutageHasNoPaceEvenWithoutASpool) {
  queue_.in_flight.unexecuted_bytes = 3 * kMB;
  queue_.may_spool = false;
  fail(Code::kUnavailable);
  EXPECT_NEAR(admitted_in_a_second(), 111, 5);
  fail(Code::kUnavailable);
  EXPECT_GT(accept_all(10'000), 10'000);
}

// Stalls.

TEST_F(PacingRulesTest, DoesNotGrowBesideOtherWritesWhileBatchesAreDelivered) {
  fill();
  writer_.is_busy_with_other_writes = true;
  for (int i = 0; i < 10; i++) {
    now_ += 99ms;
    EXPECT_FALSE(ask().is_now()) << i;
    deliver();
  }
}

TEST_F(PacingRulesTest, GrowsWhileOtherWritesHoldItsBatchesUp) {
  fill();
  writer_.is_busy_with_other_writes = true;
  now_ += 100ms;
  EXPECT_EQ(reason(), Reason::kAsExcess);
  deliver();
  EXPECT_FALSE(ask().is_now());
}

TEST_F(PacingRulesTest, DoesNotGrowBecauseItsOwnBatchesAreSlow) {
  fill();
  now_ += 1h;
  EXPECT_FALSE(ask().is_now());
}

TEST_F(PacingRulesTest, GrowsAtTheUsualRateOfTheWriterBehindALongBatch) {
  fill();
  queue_.seconds_per_byte = 1;
  writer_.runs_long_batch = true;
  EXPECT_NEAR(admitted_in_a_second(), 1000, 30);
}

TEST_F(PacingRulesTest, GrowsAtThatRateWhileTheLeaderDoesNotAnswer) {
  fill();
  fail(Code::kUnknown);
  now_ += 5s;
  fail(Code::kUnknown);
  EXPECT_NEAR(admitted_in_a_second(), 1000, 30);
  fail(Code::kNoLeader);
  EXPECT_GT(accept_all(10'000), 10'000);
}

TEST_F(PacingRulesTest, IdleTimeIsNoStall) {
  now_ += 1h;
  queue_.is_idle = true;
  queue_.account = after_admission(queue_, ask(), now_);
  fill();
  writer_.is_busy_with_other_writes = true;
  EXPECT_FALSE(ask().is_now());
}

TEST_F(PacingRulesTest, GrowsWithoutALeaderUntilTheNextDelivery) {
  fill();
  fail(Code::kNoLeader);
  fail(Code::kUnavailable);
  EXPECT_EQ(reason(), Reason::kAsExcess);
  EXPECT_EQ(queue_.account.last_failure, Code::kUnavailable);
  deliver();
  EXPECT_FALSE(ask().is_now());
  EXPECT_EQ(queue_.account.last_failure, Code::kOk);
}

TEST_F(PacingRulesTest, GrowsOnceBatchesHaveFailedForASecondInARow) {
  fill();
  const auto grows_after_failure = [this](Nanos time) {
    now_ += time;
    fail(Code::kUnavailable);
    return ask().is_now();
  };
  EXPECT_FALSE(grows_after_failure(1h));
  deliver();
  EXPECT_FALSE(grows_after_failure(2s));
  EXPECT_FALSE(grows_after_failure(999ms));
  EXPECT_TRUE(grows_after_failure(1ms));
}

// After a stall.

TEST_F(PacingRulesTest, AdmitsOneForEveryTwoThatAreStoredUntilTheExcessIsGone) {
  queue_.backlog = {5, 5};
  deliver({{7}});
  EXPECT_EQ(accept_all(), 3);
  deliver({{1}});
  EXPECT_EQ(accept_all(), 1);
  deliver({{10}});
  fill();
  deliver({{10}});
  EXPECT_EQ(accept_all(), 0);
}

TEST_F(PacingRulesTest, TooMuchWorkIsAnExcessOnlyAfterAStall) {
  queue_.backlog = {4, 3 * kMB};
  deliver({{2}});
  EXPECT_FALSE(ask().is_now());
  fail(Code::kNoLeader);
  deliver({{2}});
  deliver({{2}});
  EXPECT_TRUE(ask().is_now());
  fill();
  deliver({{2}});
  EXPECT_FALSE(ask().is_now());
}

TEST_F(PacingRulesTest, RequestsOfAnEarlierStartAreAnExcess) {
  fill();
  deliver({.amount = {6}, .is_replay = true});
  EXPECT_EQ(accept_all(), 3);
}

// Batches.

TEST_F(PacingRulesTest, BatchesInFlightAreLimitedInNumberBytesAndStatements) {
  const auto has_slot_after = [this](const Pipeline::InFlight& in_flight) {
    queue_.in_flight = in_flight;
    return has_slot();
  };
  EXPECT_TRUE(has_slot_after({.batches = 2, .statements = 99, .bytes = 29'999}));
  EXPECT_FALSE(has_slot_after({.batches = 3}));
  EXPECT_FALSE(has_slot_after({.batches = 1, .bytes = 30'000}));
  EXPECT_FALSE(has_slot_after({.batches = 1, .statements = 100}));
  EXPECT_FALSE(has_slot_after({.batches = 1, .has_lost_batch = true}));
  queue_.may_send = false;
  EXPECT_FALSE(has_slot_after({}));
}

TEST_F(PacingRulesTest, BatchWaitsToFillUnlessAClientOrABacklogWaits) {
  queue_.oldest = now_;
  queue_.is_urgent = true;
  EXPECT_EQ(batch_waits(), 1h);
  queue_.in_batcher = {1, 1};
  EXPECT_EQ(batch_waits(), 0s);
  queue_.is_urgent = false;
  EXPECT_EQ(batch_waits(), 1h);
  queue_.batcher_due = now_ + 50ms;
  EXPECT_EQ(batch_waits(), 50ms);
  queue_.backlog = {1, 1};
  EXPECT_EQ(batch_waits(), 0s);
}

TEST_F(PacingRulesTest, ExtraBatchesAreSpacedUnlessTheyAreFull) {
  writer_.in_flight_bytes_max = 100;
  queue_.in_flight = {.batches = 3, .bytes = 99, .added_at = now_};
  queue_.batcher_due = now_;
  queue_.in_batcher = {1, 1};
  EXPECT_EQ(batch_waits(), kExtraEvery);
  queue_.in_batcher = {1, kBacklogBatchBytes};
  EXPECT_EQ(batch_waits(), 0s);
  queue_.in_batcher = {2, 2};
  EXPECT_EQ(batch_waits(), 0s);
  queue_.in_flight.bytes = 100;
  EXPECT_EQ(batch_waits(), 1h);
}

TEST_F(PacingRulesTest, ManyFailuresEndExtraBatches) {
  writer_.in_flight_bytes_max = 100;
  queue_.in_flight.batches = 3;
  deliver({.amount = {100}, .failures = 2});
  EXPECT_FALSE(has_slot());
  deliver({.amount = {100}, .failures = 1});
  EXPECT_TRUE(has_slot());
}

TEST_F(PacingRulesTest, BacklogSendsExtraBatchesOnlyUpToTheUsualWork) {
  writer_.in_flight_bytes_max = 100;
  queue_.in_flight = {.batches = 3, .unexecuted_bytes = 2 * kMB};
  EXPECT_TRUE(has_slot());
  queue_.backlog = {1, 1};
  EXPECT_FALSE(has_slot());
  queue_.in_flight.unexecuted_bytes = kMB / 2;
  EXPECT_TRUE(has_slot());
}

TEST_F(PacingRulesTest, DeferralLeavesOneBatchOfHalfTheSizeInFlightUntilThatHasGrown) {
  const auto bytes_max = [this] { return next_slot(queue_, writer_).value_or(Slot()).bytes_max; };
  deliver({.amount = {1, 16'000}, .was_deferred = true});
  EXPECT_EQ(bytes_max(), 8000U);
  deliver();
  EXPECT_EQ(bytes_max(), 9024U);
  queue_.in_flight.batches = 1;
  EXPECT_FALSE(has_slot());
  deliver();
  EXPECT_TRUE(has_slot());
  EXPECT_EQ(bytes_max(), SIZE_MAX);
}

}  // namespace
}  // namespace rqlite::queue::pacing
