#include "storage/replica/apply/writer_time.h"

#include <gtest/gtest.h>

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

class WriterTimeTest : public ::testing::Test {
 protected:
  using enum WriterTime::Work;

  // Returns whether the writer is busy with other writes at the end of that time.
  bool spend(WriterTime::Work work, Nanos time) {
    time_.turn_to(work, now_);
    return time_.load(now_ += time).is_busy_with_other_writes;
  }

  TimePoint now_;
  WriterTime time_;
};

TEST_F(WriterTimeTest, LongWriteCountsWhileItRunsWhateverCameBefore) {
  EXPECT_FALSE(spend(kBatch, 1h));
  EXPECT_FALSE(spend(kOther, 200ms));
  EXPECT_TRUE(spend(kOther, 100ms));
}

TEST_F(WriterTimeTest, SlowBatchNeverCounts) {
  spend(kOther, 1h);
  EXPECT_FALSE(spend(kBatch, 1ms));
}

TEST_F(WriterTimeTest, LongStatementOfAQueueCountsOnlyAsThat) {
  spend(kBatch, 1min);
  EXPECT_FALSE(time_.load(now_).runs_long_batch);
  EXPECT_FALSE(spend(kOpenBatch, 999ms));
  EXPECT_FALSE(time_.load(now_).runs_long_batch);
  now_ += 1min + 1ms;
  EXPECT_TRUE(time_.load(now_).runs_long_batch);
  EXPECT_FALSE(spend(kNone, 1s));
  EXPECT_FALSE(time_.load(now_).runs_long_batch);
  EXPECT_EQ(time_.of_batches(), 2min + 1s);
}

TEST_F(WriterTimeTest, PauseCountsForTheWritesBeforeIt) {
  spend(kOther, 1h);
  spend(kBatch, 100ms);
  EXPECT_TRUE(spend(kNone, 1min));
  spend(kBatch, 2s);
  spend(kOther, 10ms);
  EXPECT_FALSE(spend(kNone, 1min));
}

}  // namespace
}  // namespace rqlite::replica
