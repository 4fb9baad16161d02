#include "services/queue/pacing/execution_cost.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;

// The batches so far have taken a microsecond for each byte.
class ExecutionCostTest : public ::testing::Test {
 protected:
  ExecutionCostTest() { run(100, 20'000, 20ms); }

  void run(int batches, std::size_t bytes, Nanos takes) {
    for (int i = 0; i < batches; i++) {
      cost_.begin(bytes, now_);
      cost_.end(bytes, now_ += takes);
    }
  }
  double microseconds() { return cost_.seconds_per_byte(now_) * 1e6; }

  ExecutionCost cost_;
  TimePoint now_{1h};
};

TEST_F(ExecutionCostTest, PauseChangesNothing) {
  now_ += 1h;
  EXPECT_NEAR(microseconds(), 1, 0.01);
}

TEST_F(ExecutionCostTest, SlowBatchCountsWhileItRuns) {
  cost_.begin(1000, now_);
  EXPECT_NEAR(microseconds(), 1, 0.01);
  now_ += 500ms;
  EXPECT_GT(microseconds(), 5);
}

TEST_F(ExecutionCostTest, RunsWithoutEffectCountForTheBytesThatTakeEffectNext) {
  for (const Nanos takes : {500ms, 4500ms}) {
    cost_.begin(1000, now_);
    cost_.end(0, now_ += takes);
  }
  EXPECT_NEAR(microseconds(), 1, 0.01);
  run(1, 1000, 0s);
  EXPECT_NEAR(microseconds(), 5000, 1);
}

TEST_F(ExecutionCostTest, QuickBatchesSoonOutweighAVeryLongOne) {
  run(1, 100, 10min);
  run(20, 20'000, 20ms);
  EXPECT_LT(microseconds(), 1.5);
}

}  // namespace
}  // namespace rqlite::queue
